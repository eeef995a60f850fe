//! A store in the instance's memory, which is lost when the instance ends.

use alloc::sync::Arc;

use nori_env::sync::{AtomicU64, Ordering};
use nori_env::{Clock, Entropy, MemStore};
use nori_lsm::{Compression, Log, Lsm, Options, TableOptions};
use norikv_types::{Mono, WallMs};

pub(super) fn open() -> Result<Lsm, nori_lsm::Error> {
    let options = Options {
        // Nothing survives a crash, so no log is needed.
        log: Log::External,
        // Reads from a memtable are the fastest, and a flush is needed only to remove overwritten
        // values.
        memtable_bytes: 64 << 20,
        cache_bytes: 8 << 20,
        table: TableOptions {
            compression: Compression::None,
            ..TableOptions::default()
        },
        ..Options::default()
    };
    let host = Arc::new(Host(AtomicU64::new(0)));
    Lsm::open_in(
        Arc::new(MemStore::new()),
        Arc::<Host>::clone(&host),
        host,
        options,
    )
}

/// A stand-in for the clock and the entropy source, which this world does not import. It derives
/// both from a call counter.
#[derive(Debug)]
struct Host(AtomicU64);

impl Host {
    fn count(&self) -> u64 {
        self.0.fetch_add(1, Ordering::Relaxed) + 1
    }
}

/// The engine uses the time only to pause after failures.
impl Clock for Host {
    fn now(&self) -> Mono {
        Mono::from_nanos(self.count() * 1_000_000)
    }

    fn wall(&self) -> WallMs {
        WallMs(0)
    }
}

/// Distinct numbers are enough: they only salt checksums, and no object is recycled.
impl Entropy for Host {
    fn draw(&self) -> u64 {
        self.count().wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }
}
