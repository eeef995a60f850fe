//! Measures how fast updates spread and how many members they miss.

use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

/// The measurements of one or more runs. Each duration is measured from a member's death or from a
/// change of its metadata.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Figures {
    /// The time until a dead member was first suspected.
    pub first_suspect: Spread,
    /// The time until a dead member was first declared faulty.
    pub first_faulty: Spread,
    /// The time until a member learned of a death, with one sample per member.
    pub all_know: Spread,
    /// The time until the last member learned of a death.
    pub last_knows: Spread,
    /// The time until gossip alone had delivered new metadata to 99% of the other members.
    pub broadcast_most: Spread,
    /// The time until gossip alone had delivered new metadata to all other members.
    pub broadcast_all: Spread,
    /// Broadcasts of new metadata.
    pub broadcasts: u64,
    /// The number of intended receivers, summed over all broadcasts.
    pub listeners: u64,
    /// Receivers that gossip missed. Either a full table sync reached them first, or the run ended.
    pub missed: u64,
    /// Missed receivers that still lacked the metadata when the run ended.
    pub unaware: u64,
}

/// A sample of durations.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Spread(Vec<Duration>);

impl Figures {
    /// Combines two sets of figures.
    #[must_use]
    pub fn plus(mut self, other: &Self) -> Self {
        for (sum, more) in [
            (&mut self.first_suspect, &other.first_suspect),
            (&mut self.first_faulty, &other.first_faulty),
            (&mut self.all_know, &other.all_know),
            (&mut self.last_knows, &other.last_knows),
            (&mut self.broadcast_most, &other.broadcast_most),
            (&mut self.broadcast_all, &other.broadcast_all),
        ] {
            sum.0.extend(&more.0);
        }
        self.broadcasts += other.broadcasts;
        self.listeners += other.listeners;
        self.missed += other.missed;
        self.unaware += other.unaware;
        self
    }
}

impl Spread {
    pub(super) fn add(&mut self, duration: Duration) {
        self.0.push(duration);
    }

    /// The number of durations.
    #[must_use]
    pub const fn count(&self) -> usize {
        self.0.len()
    }

    /// The mean.
    #[must_use]
    pub fn mean(&self) -> Duration {
        let count = u32::try_from(self.0.len().max(1)).unwrap_or(u32::MAX);
        self.0.iter().sum::<Duration>() / count
    }

    /// The 99th percentile.
    #[must_use]
    pub fn p99(&self) -> Duration {
        let mut sorted = self.0.clone();
        sorted.sort_unstable();
        let at = (sorted.len() * 99).div_ceil(100).saturating_sub(1);
        sorted.get(at).copied().unwrap_or_default()
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            first_suspect,
            first_faulty,
            all_know,
            ..
        } = self;
        write!(
            f,
            "first suspect {first_suspect}, first faulty {first_faulty}, all know {all_know}"
        )
    }
}

impl fmt::Display for Spread {
    /// `1.90 / 2.51 s`: mean and 99th percentile.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [mean, p99] = [self.mean(), self.p99()].map(|d| d.as_millis() / 10);
        write!(
            f,
            "{}.{:02} / {}.{:02} s",
            mean / 100,
            mean % 100,
            p99 / 100,
            p99 % 100
        )
    }
}
