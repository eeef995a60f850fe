//! Warns the operator if a node accepts remote clients without a token.

use std::net::SocketAddr;

use norikv_node::KnownAccess;
use norikv_placement::AccessMode;

/// Returns a warning if remote clients can change `what` through `address` without a token.
pub(super) fn warning(address: SocketAddr, what: &str, access: &KnownAccess) -> Option<String> {
    let is_open = match access {
        KnownAccess::Founding(access) | KnownAccess::Map(access) => {
            access.mode != AccessMode::Required
        }
        KnownAccess::Unknown => false,
    };
    let is_exposed = !address.ip().to_canonical().is_loopback();
    (is_open && is_exposed).then(|| {
        format!(
            "everybody who reaches {address} may read and change {what} without a token; \
             `norikv token create` and `norikv cluster set access required` change that"
        )
    })
}

#[cfg(test)]
mod tests;
