//! The public test data of etcd-io/raft, run against this implementation.
//!
//! The data is in `$NORIKV_TESTDATA`. The tests run with `--ignored`, and fail without the data.

mod confchange;
pub(crate) mod datadriven;
mod interaction;
mod quorum;
