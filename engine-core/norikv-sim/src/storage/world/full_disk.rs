//! Fills a small disk, deletes every key, and fills it again.
//!
//! **Invariant: a full store takes every delete, and then has room again.**

use alloc::vec::Vec;

use nori_lsm::Lsm;

use super::{Checked, FaultFired, World, prng_of};
use crate::storage::StorageViolation;
use crate::storage::config::{draw, pick};

impl World<'_> {
    /// Runs on an empty store whose disk has no faults.
    pub(super) fn fill_and_empty(&mut self, lsm: &Lsm) -> Checked {
        let (prng, sizes) = (&mut prng_of(self.config.seed), &self.config.engine);
        // Few keys fit into a disk that is hardly larger than the reserve, so counts would not compare.
        let unit = u64::from(self.config.disk.unit);
        let reserve = 3 * sizes.log_segment_bytes + 4 * (sizes.table_bytes + sizes.memtable_bytes);
        let room = reserve + 24 * unit + pick(prng, [16, 32, 64]) * 1_024;
        self.disk.set_capacity(Some(self.disk.used() + room));
        // Large values keep the run short.
        let value_bytes = self.config.batch_bytes_max() / (2 + draw(prng, 2));
        let first = self.fill(lsm, 0, value_bytes)?;
        for number in 0..first {
            if let Err(error) = lsm.delete(&key(number)) {
                return self.check_error("a delete", FaultFired { any: false }, &error);
            }
        }
        let second = self.fill(lsm, first, value_bytes)?;
        self.disk.set_capacity(None);
        if second < first / 3 {
            return Err(StorageViolation::StaysFull { first, second });
        }
        Ok(())
    }

    /// Stores the keys from `first` on until the disk is full, and returns their number.
    fn fill(&mut self, lsm: &Lsm, first: u32, value_bytes: u32) -> Result<u32, StorageViolation> {
        let prng = &mut prng_of(self.config.seed ^ u64::from(first));
        let mut count = 0;
        loop {
            // Random bytes, since zeros would be compressed.
            let value: Vec<u8> = (0..value_bytes)
                .map(|_| draw(prng, 256).to_le_bytes()[0])
                .collect();
            match lsm.put(&key(first + count), &value) {
                Ok(_) => count += 1,
                Err(error) if error.is_no_space() => return Ok(count),
                Err(error) => {
                    self.check_error("a put", FaultFired { any: false }, &error)?;
                    return Ok(count);
                }
            }
        }
    }
}

/// Consecutive numbers are spread over all tables.
const fn key(number: u32) -> [u8; 4] {
    number.wrapping_mul(0x9e37_79b9).to_be_bytes()
}
