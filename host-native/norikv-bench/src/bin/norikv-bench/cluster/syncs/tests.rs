use super::sum;

#[test]
fn fsync_and_fdatasync_counts_are_summed() {
    let text = "Events enabled\nEvents disabled\n\
        3,,syscalls:sys_enter_fsync,912,100.00,,\n\
        40,,syscalls:sys_enter_fdatasync,912,100.00,,\n";
    assert_eq!(sum(text), Some(43));
}

#[test]
fn a_failure_of_perf_is_not_taken_for_zero() {
    assert_eq!(sum("Error: no permission\n"), None);
    assert_eq!(sum("<not supported>,,syscalls:sys_enter_fsync,0,,\n"), None);
}
