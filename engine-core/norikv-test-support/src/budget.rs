//! How many seeds, crash points and property cases a test runs.
//!
//! A test states its full set, and `NORIKV_TEST_BUDGET` selects a share of it:
//!
//! | value | share | used by |
//! |---|---|---|
//! | `small`, or unset | 1 in 13 | `cargo test`, `cargo xtask test`, CI |
//! | `full` | all | `cargo xtask test --all`, `cargo xtask nightly` |
//!
//! **Invariant: no budget reduces a set to nothing.**

use core::iter::StepBy;

/// Evenly spaced items of `all`, starting with the first.
pub fn sample<I: IntoIterator>(all: I) -> StepBy<I::IntoIter> {
    all.into_iter().step_by(stride().into())
}

/// The number of items that [`sample`] takes from a set of `full` items.
#[must_use]
pub fn cases(full: u32) -> u32 {
    full.div_ceil(stride().into())
}

/// Whether tests run their full sets. Only then can a test require that a rare event occurred.
#[must_use]
pub fn is_full() -> bool {
    stride() == 1
}

fn stride() -> u8 {
    let name = std::env::var_os(VARIABLE).unwrap_or_default();
    stride_of(&name.to_string_lossy())
}

/// The stride is odd, so that a sample of alternating writes and syncs includes both.
fn stride_of(budget: &str) -> u8 {
    match budget {
        "" | "small" => 13,
        "full" => 1,
        other => panic!("{VARIABLE} is {other:?}; set it to small or full"),
    }
}

const VARIABLE: &str = "NORIKV_TEST_BUDGET";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sample_is_never_empty_and_has_the_stated_size() {
        for full in 1..100 {
            assert_eq!(sample(0..full).next(), Some(0));
            assert_eq!(sample(0..full).count(), cases(full) as usize);
        }
    }

    #[test]
    #[should_panic(expected = "set it to small or full")]
    fn a_misspelled_budget_is_rejected() {
        stride_of("ful");
    }
}
