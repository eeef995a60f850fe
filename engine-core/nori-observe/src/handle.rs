//! The handles of counters and gauges.

use alloc::sync::Arc;

use portable_atomic::{AtomicI64, AtomicU64, Ordering};

/// A metric whose value only increases. Clones share the same value.
#[derive(Debug, Clone, Default)]
pub struct Counter(Arc<AtomicU64>);

/// A metric whose value can increase and decrease. Clones share the same value.
#[derive(Debug, Clone, Default)]
pub struct Gauge(Arc<AtomicI64>);

/// One owner's part of a [`Gauge`] that shows the sum of all parts. Dropping it subtracts the part,
/// so a successor can continue the series.
///
/// ```
/// let gauge = nori_observe::Gauge::default();
/// let (mut first, mut second) = (gauge.share(), gauge.share());
/// first.set(5);
/// second.set(9);
/// second.set(2);
/// assert_eq!(gauge.value(), 7);
/// drop(first);
/// assert_eq!(gauge.value(), 2);
/// ```
#[derive(Debug)]
pub struct GaugeShare {
    gauge: Gauge,
    value: i64,
}

impl Counter {
    /// Adds `count`, with one relaxed atomic addition. The value wraps around at 2⁶⁴.
    #[inline]
    pub fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    /// Returns the current count.
    #[must_use]
    pub fn value(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

impl Gauge {
    /// Sets the value.
    pub fn set(&self, value: i64) {
        self.0.store(value, Ordering::Relaxed);
    }

    /// Adds `delta`, which may be negative. The value wraps around on overflow.
    pub fn add(&self, delta: i64) {
        self.0.fetch_add(delta, Ordering::Relaxed);
    }

    /// Returns the current value.
    #[must_use]
    pub fn value(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Creates a part of this gauge, with the value 0.
    #[must_use]
    pub fn share(&self) -> GaugeShare {
        GaugeShare {
            gauge: self.clone(),
            value: 0,
        }
    }
}

impl GaugeShare {
    /// Sets this part. A value above `i64::MAX` counts as that.
    pub fn set(&mut self, value: u64) {
        let value = i64::try_from(value).unwrap_or(i64::MAX);
        self.gauge.add(value - self.value);
        self.value = value;
    }
}

impl Drop for GaugeShare {
    fn drop(&mut self) {
        self.set(0);
    }
}
