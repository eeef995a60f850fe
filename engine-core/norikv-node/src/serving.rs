//! Serves the clients' requests.
//!
//! A client's `Call` is checked, and becomes one `Work` for each group that it needs. `requests` takes
//! each to a replica. `command/operation.rs` lists the steps for adding an operation.
//!
//! A module uses only those that are listed before it.
//!
//! | module | job |
//! |---|---|
//! | `limits` | checks that reject a call at once |
//! | `calls` | turns a call into work for a group |
//! | `locks` | what a leader knows of its group's locks and commit records |
//! | `requests` | routing, forwarding, deadlines and responses of pending requests |
//! | `term_rounds` | confirms the leaders of all local replicas with one frame to each peer |
//! | `scans` | reads the groups node by node, and merges their pages into one |
//! | `expiry` | proposes the entries that announce expired values |
//! | `watches` | calls that wait for changes of keys |

pub(crate) mod calls;
pub(crate) mod expiry;
pub(crate) mod limits;
pub(crate) mod locks;
pub(crate) mod requests;
pub(crate) mod scans;
pub(crate) mod term_rounds;
pub(crate) mod watches;
