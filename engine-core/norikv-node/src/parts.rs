//! The parts of a node. Each owns its state, gets what it needs as arguments, and returns what it
//! needs from the parts above it.
//!
//! **Invariant: a part uses only the parts that are listed before it, and none names the node.**
//! The test of layers in `xtask` checks this.
//!
//! | part | concern |
//! |---|---|
//! | `ids` | the ids by which one part refers to the work of another |
//! | `time` | a group's replicated time, its recent history, and the majority's time of day |
//! | `pauses` | how long a request may have waited in a socket |
//! | `transit` | how long a forwarded write was under way |
//! | `volumes` | the free space of each node, and how much of it this node may fill |
//! | `context` | settings, the clock, meters, and the queue of outputs |
//! | `clocks` | exchanges wall clocks with the peers |
//! | `limits` | checks that refuse a call at once |
//! | `calls` | turns a call into work for a group |
//! | `replicas` | the local replicas: their Rafts, deadlines, and the release of their logs |
//! | `scrub` | rereads the log to find damage |
//! | `founding` | whether the cluster exists, and which peers are accepted |
//! | `map` | this node's copy of the cluster's map |
//! | `liveness` | connections, silent nodes, SWIM, stalled and damaged disks; wakes sleeping groups |
//! | `snapshots` | transfers out and in; the repair of damaged tables |
//! | `idle_log` | releases the entries that a quiet node keeps for nobody |
//! | `lifecycle` | creation and removal of replicas |
//! | `recovery` | groups that lost a majority for good |
//! | `space` | exchanges free space with the peers, and admits writes by it |
//! | `locks` | what a leader knows of its group's locks and decisions |
//! | `requests` | routing, forwarding, deadlines and answers of pending requests |
//! | `term_rounds` | confirms the leaders of all local replicas with one frame to each peer |
//! | `scans` | reads the groups node by node, and merges their pages into one |
//! | `transactions` | coordinates transactions across groups, and ends those whose coordinator is gone |
//! | `cuts` | finds positions at which the cluster was at one moment |
//! | `expiry` | proposes the entries that announce expired values |
//! | `watches` | calls that wait for changes of keys |
//! | `changes` | moves a group's replicas and its leader |
//! | `map_tasks` | reads the map, and changes it by compare-and-set |
//! | `planner` | the leader of the map's group replaces missing nodes and rebalances |
//! | `readiness` | whether the node can serve, and has regained the votes that it lost |
//! | `report` | the status of groups and of the map |
//!
//! | term | meaning |
//! |---|---|
//! | call | a client's request; it becomes one pending request for each group that it needs |
//! | boot | a random number that identifies one start of a node's process |
//! | founder | a node that bootstrapped the cluster, or one of a group's first replicas |
//! | plan | the nodes that should hold a group: by the map, or else by the initial placement |
//! | stamp | the time that a leader writes into a command; values expire by the highest one |
//! | release | to drop the applied prefix of a log; log compaction in the Raft paper |
//! | home | the lowest group of a transaction across groups; its log decides |
//! | asleep | quiescent: an idle group sends no heartbeats and has no timers |
//! | in doubt | the replica may have lost its latest term or vote, to damage or to an old copy of its disk |

pub(crate) mod calls;
pub(crate) mod changes;
pub(crate) mod clocks;
pub(crate) mod context;
pub(crate) mod cuts;
pub(crate) mod expiry;
pub(crate) mod founding;
pub(crate) mod idle_log;
pub(crate) mod ids;
pub(crate) mod lifecycle;
pub(crate) mod limits;
pub(crate) mod liveness;
pub(crate) mod locks;
pub(crate) mod map;
pub(crate) mod map_tasks;
#[cfg(feature = "mutants")]
pub(crate) mod mutants;
pub(crate) mod pauses;
pub(crate) mod planner;
pub(crate) mod readiness;
pub(crate) mod recovery;
pub(crate) mod replicas;
pub(crate) mod report;
pub(crate) mod requests;
pub(crate) mod scans;
pub(crate) mod scrub;
pub(crate) mod snapshots;
pub(crate) mod space;
pub(crate) mod term_rounds;
pub(crate) mod time;
pub(crate) mod transactions;
pub(crate) mod transit;
pub(crate) mod volumes;
pub(crate) mod watches;
