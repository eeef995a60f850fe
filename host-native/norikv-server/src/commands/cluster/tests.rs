use super::*;

#[test]
fn group_list_is_abbreviated_to_fit_a_cell() {
    assert_eq!(format_groups(&[]), "-");
    assert_eq!(format_groups(&[3]), "3");
    assert_eq!(format_groups(&[0, 1, 5, 6, 7, 9]), "0 1 5-7 9");
    assert_eq!(format_groups(&(0..1_024).collect::<Vec<_>>()), "0-1023");
    let every_other: Vec<u32> = (0..1_024).step_by(2).collect();
    assert_eq!(format_groups(&every_other), "512 groups");
}
