//! The simulated disk passes the suite that every store passes.

use std::sync::Arc;

use norikv_testkit::{DiskOptions, SimDisk};

#[test]
fn simulated_disk_passes_the_store_conformance_suite() {
    for psow in [true, false] {
        for recycle in [true, false] {
            nori_env::conformance::run(&|| {
                Arc::new(SimDisk::new(DiskOptions {
                    psow,
                    recycle,
                    ..DiskOptions::default()
                }))
            });
        }
    }
}
