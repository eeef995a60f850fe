use super::*;

#[test]
fn swap_succeeds_only_on_the_expected_value() {
    let model = CasRegister::<u8>::new();
    let swap = CasInput::Swap {
        from: Some(1),
        to: 2,
    };
    let done = Some(&CasOutput::Done);
    assert_eq!(model.step(&Some(1), &swap, done), Some(Some(2)));
    assert_eq!(model.step(&Some(3), &swap, done), None);
    let differs = Some(&CasOutput::Differs);
    assert_eq!(model.step(&Some(3), &swap, differs), Some(Some(3)));
    assert_eq!(model.step(&Some(1), &swap, differs), None);
}

#[test]
fn swap_with_unknown_outcome_applies_only_if_the_value_matches() {
    let model = CasRegister::<u8>::new();
    let swap = CasInput::Swap { from: None, to: 2 };
    assert_eq!(model.step(&None, &swap, None), Some(Some(2)));
    assert_eq!(model.step(&Some(3), &swap, None), Some(Some(3)));
}
