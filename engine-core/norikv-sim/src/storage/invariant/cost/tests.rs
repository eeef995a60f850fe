use super::*;

/// Runs the check on a store whose tables have `table_bytes(round)`. Returns the rounds that ran.
fn rounds_until_verdict(table_bytes: impl Fn(u64) -> u64) -> Result<u64, StorageViolation> {
    let (mut trend, mut round) = (Trend::default(), 0);
    while let Some(rounds) = trend.next_window()? {
        let mut costs = Costs::default();
        for _ in 0..rounds {
            round += 1;
            costs.note_sizes(Sizes {
                table_bytes: table_bytes(round),
                ..Sizes::default()
            });
        }
        trend.add(costs);
    }
    Ok(round)
}

#[test]
fn sawtooth_passes_once_a_window_stays_below_its_peak() {
    assert_eq!(rounds_until_verdict(|round| round % 100), Ok(384));
    assert_eq!(rounds_until_verdict(|round| round % 800), Ok(1_920));
}

#[test]
fn steady_growth_is_a_violation() {
    let verdict = rounds_until_verdict(|round| 10_000 + 10 * round);
    assert!(
        matches!(verdict, Err(StorageViolation::CostGrows { what, .. }) if what == "bytes of tables"),
        "{verdict:?}"
    );
}
