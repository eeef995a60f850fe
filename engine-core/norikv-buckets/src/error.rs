//! The errors that `wasi:keyvalue` defines.

use alloc::string::{String, ToString};

/// A failed operation. Nothing was written, unless the operation documents otherwise.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// There is no bucket of that name.
    #[error("no such bucket")]
    NoSuchStore,
    /// The bucket was not granted.
    #[error("access denied")]
    AccessDenied,
    /// Any other failure, with a message.
    #[error("{0}")]
    Other(String),
}

impl From<nori_lsm::Error> for Error {
    fn from(error: nori_lsm::Error) -> Self {
        Self::Other(error.to_string())
    }
}
