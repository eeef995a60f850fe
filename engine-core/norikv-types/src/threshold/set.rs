//! The values of the thresholds in one run.

use core::fmt;
use core::marker::PhantomData;

use serde::de::{self, MapAccess, Visitor};
use serde::ser::SerializeMap as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::table::{self, RANGES};
use crate::Prng;

/// The shrunk [thresholds](super::Threshold) of one run. By default there are none.
///
/// It is serialised as a map from names to values. The names are internal, and may change in any
/// release.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Thresholds([Option<u32>; RANGES.len()]);

/// Keeps [`Thresholds`] in force in this thread until it is dropped.
#[derive(Debug)]
#[must_use = "the thresholds apply only while the guard lives"]
pub struct ThresholdsGuard {
    previous: Thresholds,
    _not_send: PhantomData<*const ()>,
}

/// Why a threshold cannot be set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum InvalidThreshold {
    /// This build lacks the feature `mutants`.
    Unsupported,
    /// No threshold has the name.
    Unknown,
    /// The engine does not work with so small a value.
    TooSmall {
        /// The smallest value that works.
        min: u32,
    },
}

impl Thresholds {
    /// Every threshold has its production value.
    pub const PRODUCTION: Self = Self([None; RANGES.len()]);

    /// Whether this build can shrink thresholds.
    pub const ARE_SUPPORTED: bool = cfg!(feature = "mutants");

    /// The thresholds of `seed`. One seed in four shrinks none, as do all seeds in a build that
    /// does not [support](Self::ARE_SUPPORTED) it. The others shrink about half of them, because one
    /// small threshold can hide the code behind another.
    #[must_use]
    pub fn draw(seed: u64) -> Self {
        if !Self::ARE_SUPPORTED || prng_for(seed, "").below(4) == 0 {
            return Self::PRODUCTION;
        }
        Self(RANGES.map(|(name, min, max)| {
            let mut prng = prng_for(seed, name);
            (prng.below(2) == 0).then(|| log_uniform(&mut prng, min, max))
        }))
    }

    /// Shrinks the threshold `name` to `value`. Durations are in milliseconds.
    ///
    /// # Errors
    /// See [`InvalidThreshold`]. Nothing has changed then.
    pub fn set(&mut self, name: &str, value: u32) -> Result<(), InvalidThreshold> {
        let row = table::row(name).ok_or(InvalidThreshold::Unknown)?;
        let (_, min, _) = RANGES[row];
        if !Self::ARE_SUPPORTED {
            return Err(InvalidThreshold::Unsupported);
        }
        if value < min {
            return Err(InvalidThreshold::TooSmall { min });
        }
        self.0[row] = Some(value);
        Ok(())
    }

    /// Gives the threshold `name` its production value, if there is such a threshold.
    pub const fn reset(&mut self, name: &str) {
        if let Some(row) = table::row(name) {
            self.0[row] = None;
        }
    }

    /// The value of the threshold `name`, if it is shrunk.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<u32> {
        self.0[table::row(name)?]
    }

    /// The names and values of the shrunk thresholds.
    pub fn iter(&self) -> impl Iterator<Item = (&'static str, u32)> {
        let rows = RANGES.iter().zip(self.0);
        rows.filter_map(|((name, ..), value)| Some((*name, value?)))
    }

    /// Whether no threshold is shrunk.
    #[must_use]
    pub fn is_production(&self) -> bool {
        *self == Self::PRODUCTION
    }

    /// Puts these values in force in this thread. Use the same values for the whole life of a
    /// store or a cluster: some thresholds decide what is stored.
    pub fn enter(&self) -> ThresholdsGuard {
        ThresholdsGuard {
            previous: thread::replace(self),
            _not_send: PhantomData,
        }
    }
}

/// Each threshold has its own generator, so that a new threshold changes no other's value.
fn prng_for(seed: u64, name: &str) -> Prng {
    let mix = |state: u64, byte: u8| Prng::new(state ^ u64::from(byte)).next_u64();
    Prng::new(name.bytes().fold(mix(seed, u8::MAX), mix))
}

/// A number in `min..=max`. Each doubling of `min` is equally likely.
fn log_uniform(prng: &mut Prng, min: u32, max: u32) -> u32 {
    let doublings = u64::from((max / min).ilog2());
    let low = u64::from(min) << prng.below(doublings + 1);
    u32::try_from(low + prng.below(low)).map_or(max, |value| value.min(max))
}

pub(super) use thread::current;

#[cfg(feature = "mutants")]
mod thread {
    extern crate std;

    use core::cell::RefCell;

    use super::Thresholds;

    std::thread_local! {
        static CURRENT: RefCell<Thresholds> = const { RefCell::new(Thresholds::PRODUCTION) };
    }

    pub(super) fn replace(thresholds: &Thresholds) -> Thresholds {
        CURRENT.replace(*thresholds)
    }

    #[inline]
    pub(crate) fn current(row: usize) -> Option<u32> {
        CURRENT.with_borrow(|thresholds| thresholds.0[row])
    }
}

#[cfg(not(feature = "mutants"))]
mod thread {
    use super::Thresholds;

    pub(super) const fn replace(_: &Thresholds) -> Thresholds {
        Thresholds::PRODUCTION
    }

    #[inline(always)]
    pub(crate) const fn current(_: usize) -> Option<u32> {
        None
    }
}

impl Drop for ThresholdsGuard {
    fn drop(&mut self) {
        thread::replace(&self.previous);
    }
}

impl Default for Thresholds {
    fn default() -> Self {
        Self::PRODUCTION
    }
}

impl fmt::Debug for Thresholds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl fmt::Display for InvalidThreshold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unsupported => f.write_str(
                "this build cannot shrink thresholds; build it with the feature `mutants`",
            ),
            Self::Unknown => f.write_str("no threshold has this name; remove it"),
            Self::TooSmall { min } => write!(f, "the value must be at least {min}"),
        }
    }
}

impl core::error::Error for InvalidThreshold {}

impl Serialize for Thresholds {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.iter().count()))?;
        for (name, value) in self.iter() {
            map.serialize_entry(name, &value)?;
        }
        map.end()
    }
}

impl<'de> Deserialize<'de> for Thresholds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MapVisitor)
    }
}

struct MapVisitor;

impl<'de> Visitor<'de> for MapVisitor {
    type Value = Thresholds;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map from the names of thresholds to their values")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Thresholds, A::Error> {
        let mut thresholds = Thresholds::PRODUCTION;
        while let Some(name) = map.next_key_seed(NameVisitor)? {
            let result = thresholds.set(name, map.next_value()?);
            result.map_err(|error| de::Error::custom(format_args!("`{name}`: {error}")))?;
        }
        Ok(thresholds)
    }
}

/// Reads a name without allocating.
struct NameVisitor;

impl<'de> de::DeserializeSeed<'de> for NameVisitor {
    type Value = &'static str;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for NameVisitor {
    type Value = &'static str;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a threshold")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Self::Value, E> {
        let unknown = || E::custom(format_args!("`{name}`: {}", InvalidThreshold::Unknown));
        table::row(name)
            .map(|row| RANGES[row].0)
            .ok_or_else(unknown)
    }
}
