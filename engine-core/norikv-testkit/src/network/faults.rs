//! The fault settings of a link.

use core::time::Duration;

use norikv_types::Prng;
use serde::{Deserialize, Serialize};

/// The faults of a link, drawn for each message. All rates are in parts per million.
///
/// In a scenario file durations are whole microseconds: `delay = { min_us = 200, max_us = 1200 }`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LinkFaults {
    /// How long a message takes.
    pub delay: Delay,
    /// Messages that never arrive.
    pub loss_ppm: u32,
    /// Messages that arrive a second time, later. Never on a strict channel.
    pub duplicate_ppm: u32,
    /// Messages that may overtake others and be overtaken. Never on a strict channel.
    pub reorder_ppm: u32,
    /// Messages that trigger a replay of an old message, which was delivered on this link at any
    /// earlier time. Never on a strict channel.
    pub replay_ppm: u32,
    /// Messages that are truncated. This also applies to strict channels, where the host then
    /// closes the connection.
    pub truncate_ppm: u32,
    /// Messages with a flipped bit. This also applies to strict channels, where the host then
    /// closes the connection.
    pub flip_ppm: u32,
}

/// A distribution of delays: uniform, with a heavy tail.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Delay {
    /// The minimum delay.
    #[serde(rename = "min_us", with = "micros")]
    pub min: Duration,
    /// The maximum delay outside the tail. It must be at least `min`.
    #[serde(rename = "max_us", with = "micros")]
    pub max: Duration,
    /// The probability of a tail delay, in parts per million.
    pub tail_ppm: u32,
    /// The maximum tail delay. Half of the tail delays are below an eighth of this value.
    #[serde(rename = "tail_max_us", with = "micros")]
    pub tail_max: Duration,
}

impl LinkFaults {
    /// Nothing goes wrong, and every message takes `delay`.
    #[must_use]
    pub const fn none(delay: Delay) -> Self {
        Self {
            delay,
            loss_ppm: 0,
            duplicate_ppm: 0,
            reorder_ppm: 0,
            replay_ppm: 0,
            truncate_ppm: 0,
            flip_ppm: 0,
        }
    }
}

impl Delay {
    /// A constant delay.
    #[must_use]
    pub const fn fixed(delay: Duration) -> Self {
        Self {
            min: delay,
            max: delay,
            tail_ppm: 0,
            tail_max: delay,
        }
    }

    /// One delay.
    ///
    /// # Panics
    /// When `min` is above `max`.
    pub fn draw(&self, prng: &mut Prng) -> Duration {
        self.draw_with_tail_flag(prng).0
    }

    /// One delay, and whether it is in the tail.
    pub(super) fn draw_with_tail_flag(&self, prng: &mut Prng) -> (Duration, bool) {
        if chance(self.tail_ppm, prng) {
            // Halving the bound 0 to 6 times gives each octave of the tail equal weight.
            let bound = self.tail_max / (1 << prng.below(7));
            let drawn = prng.duration(Duration::ZERO, bound).max(self.min);
            return (drawn, true);
        }
        (prng.duration(self.min, self.max), false)
    }
}

/// Returns `true` with probability `ppm`. Skips the draw if the rate is 0, which is the common
/// case.
pub(super) fn chance(ppm: u32, prng: &mut Prng) -> bool {
    ppm > 0 && prng.chance_ppm(ppm)
}

/// A duration as whole microseconds, rounded down.
mod micros {
    use core::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(value: &Duration, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_u64(u64::try_from(value.as_micros()).unwrap_or(u64::MAX))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
        u64::deserialize(from).map(Duration::from_micros)
    }
}

#[cfg(test)]
mod tests;
