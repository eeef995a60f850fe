//! Serves the clients' requests.
//!
//! A module uses only those that are listed before it.
//!
//! | module | job |
//! |---|---|
//! | `limits` | checks that refuse a call at once |
//! | `calls` | turns a call into work for a group |
//! | `locks` | what a leader knows of its group's locks and decisions |
//! | `requests` | routing, forwarding, deadlines and answers of pending requests |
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
