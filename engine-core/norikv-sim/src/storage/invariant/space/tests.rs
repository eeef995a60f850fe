use alloc::sync::Arc;

use nori_env::MemStore;
use nori_lsm::{Error, Lsm, Options};
use norikv_testkit::{SimEntropy, VirtualClock};
use norikv_types::{Prng, WallMs};

use super::check;
use crate::storage::StorageViolation;

#[test]
fn deleted_data_that_stays_in_tables_is_reported() -> Result<(), Error> {
    let clock = Arc::new(VirtualClock::new(WallMs(0)));
    let entropy = Arc::new(SimEntropy::new(1));
    let lsm = Lsm::open_in(
        Arc::new(MemStore::new()),
        clock,
        entropy,
        Options::default(),
    )?;
    // Random bytes do not compress.
    let mut prng = Prng::new(1);
    for key in 0..100_u8 {
        let value = [(); 32].map(|()| prng.next_u64().to_le_bytes());
        lsm.put(&[key], value.as_flattened())?;
    }
    lsm.flush()?;
    let with_live_keys = |count| check(&lsm.stats(), core::iter::repeat_n(1 + 256, count));
    assert_eq!(with_live_keys(100), Ok(()));

    for key in 25..100 {
        lsm.delete(&[key])?;
    }
    assert!(matches!(
        with_live_keys(25),
        Err(StorageViolation::Space { .. })
    ));

    lsm.flush()?;
    lsm.compact_range(&[], None)?;
    assert_eq!(with_live_keys(25), Ok(()));
    Ok(())
}
