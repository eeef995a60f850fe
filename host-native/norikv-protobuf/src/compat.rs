//! Conversions of the released types of `norikv-node`.
#![expect(deprecated, reason = "the released types stay convertible")]

use norikv_node::compat::Frozen;
use norikv_node::{Failure, WatchPage};

use crate::v1;

impl From<&Failure> for v1::Error {
    fn from(failure: &Failure) -> Self {
        Self::from(&failure.clone().upgrade())
    }
}

impl From<WatchPage> for v1::WatchResponse {
    fn from(page: WatchPage) -> Self {
        page.upgrade().into()
    }
}
