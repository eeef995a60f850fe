//! The storage simulation: one LSM store with its own log runs on a faulty disk and is compared
//! with a model.
//!
//! **Invariant: the store holds a prefix of its writes that includes every acknowledged write, or
//! it returns a typed error that identifies the damage.** The simulated disk has the faults of real
//! disks. No store can detect a sync that falsely reports success, so after such a fault any prefix
//! is accepted.
//!
//! A run executes a [`StorageConfig`]. Each operation is generated from the seed and its own
//! number, so omitting some operations does not change the others. Each fault names the operation
//! before which it is armed. [`run_seed`] also ages the store first, and shrinks the engine's
//! thresholds.
//!
//! ```
//! use norikv_sim::storage::{self, StorageConfig};
//!
//! let report = storage::run(&StorageConfig::standard(7));
//! assert_eq!(report.violation, None);
//! ```

mod config;
mod fault;
mod invariant;
mod life;
mod model;
mod operation;
mod past;
mod report;
mod violation;
mod world;
mod write;

pub use config::{DiskShape, EngineSizes, OperationWeights, StorageConfig, SyncKind, WriteKinds};
pub use fault::{FaultKind, ObjectPick, PickedKind, StorageFault, StorageFaultKind};
pub use report::{SeedReport, StorageCounters, StorageReport, run, run_seed};
pub use violation::StorageViolation;
