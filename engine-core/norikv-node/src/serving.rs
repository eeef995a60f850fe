//! Serves the clients' requests.
//!
//! A client's `Call` is checked, and becomes one `Work` for each group that it needs. `requests` takes
//! each to a replica.
//!
//! A module uses only those that are listed before it.
//!
//! | module | job |
//! |---|---|
//! | `limits` | checks that reject a call at once |
//! | `calls` | turns a call into work for a group |
//! | `locks` | what a leader knows of its group's locks and commit records |
//! | `lock_queue` | the commands that wait at a leader for a lock to end |
//! | `admission` | queues or rejects requests under overload |
//! | `requests` | routing, forwarding, deadlines and responses of pending requests |
//! | `term_rounds` | gets read indexes for local replicas in one round trip |
//! | `scans` | reads the groups node by node, and merges their pages into one |
//! | `expiry` | proposes the entries that announce expired values |
//! | `watches` | calls that wait for changes of keys, and the streams that bring them from other nodes |
//! | `namespaces` | the requests to namespaces, and the end of their leases and history |

pub(crate) mod admission;
pub(crate) mod calls;
pub(crate) mod expiry;
pub(crate) mod limits;
mod lock_queue;
pub(crate) mod locks;
pub(crate) mod namespaces;
pub(crate) mod pins;
pub(crate) mod requests;
pub(crate) mod scans;
pub(crate) mod term_rounds;
pub(crate) mod terms;
pub(crate) mod watches;
