//! Locks that exist on every host: parking_lot's on Unix and Windows, spinning ones elsewhere.
//!
//! There is no no-op lock for single-threaded hosts: it would need `unsafe`.

mod park;

pub use park::{Park, Waited};
pub use portable_atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering};

#[cfg(any(unix, windows))]
type RawMutex = parking_lot::RawMutex;
#[cfg(not(any(unix, windows)))]
type RawMutex = spin::Mutex<()>;

#[cfg(any(unix, windows))]
type RawRwLock = parking_lot::RawRwLock;
#[cfg(not(any(unix, windows)))]
type RawRwLock = spin::RwLock<()>;

/// Mutual exclusion.
pub type Mutex<T> = lock_api::Mutex<RawMutex, T>;
/// The guard of a [`Mutex`].
pub type MutexGuard<'a, T> = lock_api::MutexGuard<'a, RawMutex, T>;
/// Many readers or one writer.
pub type RwLock<T> = lock_api::RwLock<RawRwLock, T>;
