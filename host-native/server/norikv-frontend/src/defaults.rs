//! What a request means if it leaves a parameter out, in every protocol.

use std::time::Duration;

use norikv_protocol::Consistency;

/// The timeout of a call.
pub const TIMEOUT: Duration = Duration::from_secs(5);

/// The maximum timeout that a request may set, in milliseconds.
pub const TIMEOUT_MS_MAX: u64 = 60_000;

/// The number of items per page.
pub const LIMIT: u32 = 1_000;

/// Parses the consistency level of a read. The default is linearizable.
///
/// # Errors
/// A message that lists the levels.
pub fn consistency(word: Option<&str>) -> Result<Consistency, String> {
    use Consistency::{Follower, Lease, Linearizable, PerGroup, StaleOk};
    let Some(word) = word else {
        return Ok(Linearizable);
    };
    let levels = [Linearizable, PerGroup, Lease, Follower, StaleOk];
    let level = levels.into_iter().find(|level| level.word() == word);
    level.ok_or_else(|| {
        let known = levels.map(Consistency::word).join(", ");
        format!("consistency {word} is not one of {known}")
    })
}
