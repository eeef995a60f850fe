//! Names of earlier releases.

use nori_env::BlockStore;
use nori_lsm::Lsm;

/// Does nothing.
#[deprecated(note = "opening a store keeps its log short; remove the call")]
pub fn shorten_log(_lsm: &Lsm, _store: &dyn BlockStore) {}
