use super::{Sample, Used, number, thread, ticks, total};

const STATUS: &str = "Name:\tnorikv-read-12\nVmRSS:\t   21504 kB\n\
    nonvoluntary_ctxt_switches:\t7\nvoluntary_ctxt_switches:\t150\n";

fn used(cpu_us: f64, voluntary: f64, involuntary: f64) -> Used {
    Used {
        cpu_us,
        voluntary,
        involuntary,
    }
}

fn sample(ticks: u64, threads: &[(u32, &str, Used)]) -> Sample {
    let threads = threads.iter();
    let threads = threads.map(|(id, name, used)| (*id, ((*name).to_owned(), *used)));
    Sample {
        threads: threads.collect(),
        ticks: vec![ticks],
        resident_bytes: 0,
    }
}

#[test]
fn thread_status_yields_base_name_and_context_switches() {
    let expected = ("norikv-read".to_owned(), used(2_500.0, 150.0, 7.0));
    assert_eq!(thread(STATUS, "2500000 166187 157\n"), Some(expected));
    assert_eq!(number(STATUS, "VmRSS"), Some(21_504));
    assert_eq!(thread("Name:\tx\n", "1 2 3\n"), None);
    assert_eq!(thread(STATUS, ""), None);
}

#[test]
fn ticks_are_parsed_after_any_process_name() {
    let stat = "42 (a) b (c) S 1 42 42 0 -1 4194304 90 0 0 0 31 11 5 6 20 0 9 0";
    assert_eq!(ticks(stat), Some(42));
    assert_eq!(ticks("42 (short) S 1"), None);
}

#[test]
fn usage_is_summed_by_thread_name_and_new_threads_start_at_zero() {
    let before = sample(0, &[(1, "log", used(100.0, 10.0, 2.0))]);
    let threads = [
        (1, "log", used(300.0, 30.0, 4.0)),
        (2, "log", used(50.0, 10.0, 8.0)),
    ];
    let by_thread = sample(1, &threads).since(&before, 10.0);
    assert_eq!(by_thread.len(), 1);
    assert_eq!(by_thread["log"], used(25.0, 3.0, 1.0));
}

#[test]
fn the_time_of_threads_that_ended_is_taken_from_the_ticks() {
    let before = sample(100, &[(1, "main", Used::default())]);
    let after = sample(152, &[(1, "main", used(200_000.0, 0.0, 0.0))]);
    let by_thread = after.since(&before, 1.0);
    assert_eq!(by_thread["ended"].cpu_us, 300_000.0);
    assert_eq!(total(&by_thread).cpu_us, 500_000.0);
}

#[test]
fn own_process_is_sampled_and_error_names_missing_process() {
    let sample = Sample::read(&[std::process::id()]).unwrap();
    assert!(sample.resident_bytes > 0);
    assert!(sample.threads.contains_key(&std::process::id()));
    let error = Sample::read(&[u32::MAX]).unwrap_err();
    assert!(error.to_string().contains("/proc/4294967295"), "{error}");
}
