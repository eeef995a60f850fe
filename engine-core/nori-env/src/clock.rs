//! The sources of time and randomness. The host provides them to the engine.

use core::fmt;

use norikv_types::{Mono, WallMs};

/// A source of time. It cannot sleep: code that has to wait returns a deadline.
pub trait Clock: Send + Sync + fmt::Debug {
    /// Monotonic time in nanoseconds. It keeps running while the machine is suspended.
    fn now(&self) -> Mono;

    /// Milliseconds since the Unix epoch; may jump either way.
    fn wall(&self) -> WallMs;
}

/// A source of seeds and uids. The simulator uses a deterministic source; other hosts use the
/// system's generator.
pub trait Entropy: Send + Sync + fmt::Debug {
    /// 64 bits that earlier draws do not predict.
    fn draw(&self) -> u64;
}
