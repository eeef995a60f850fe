//! Mutants: bugs that are planted on purpose, to show that the checks find them.
//!
//! **Invariant: without the feature `mutants` no planted bug is compiled.** Only
//! dev-dependencies enable the feature, which a test of xtask checks. A thread has at most one
//! mutant at a time, while its guard lives.
//!
//! This file lists the mutants. The body of each is in a file `mutants.rs` beside the rule that it
//! breaks; only those files and tests call [`breaks`]. The product code states the correct rule,
//! and one separate statement under the feature calls the body:
//!
//! ```text
//! let watermark = state.durable;
//! #[cfg(feature = "mutants")]
//! let watermark = crate::mutants::stale_watermark(&segment).unwrap_or(watermark);
//! ```
//!
//! A crate's bugs need that crate's own feature `mutants`, which also enables the feature here.

/// The simulated runs that must catch a mutant. Each but `Unit` is a module of `norikv-sim`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum World {
    /// Whole nodes on simulated disks and a simulated network.
    Cluster,
    /// One LSM with a log of its own on a faulty disk.
    Storage,
    /// A thousand members of one SWIM cluster.
    Gossip,
    /// None: simulated runs trigger it too rarely, or tolerate it. A test of its crate catches it.
    Unit,
    /// Whole nodes with slow links and disks, under more load than they can serve.
    Overload,
}

/// Whether the rule `mutant` is broken in this thread.
#[cfg(not(feature = "mutants"))]
#[must_use]
#[inline(always)]
pub const fn breaks(mutant: Mutant) -> bool {
    let _ = mutant;
    false
}

/// Whether the rule `mutant` is broken in this thread.
#[cfg(feature = "mutants")]
#[must_use]
#[inline]
pub fn breaks(mutant: Mutant) -> bool {
    planted::PLANTED.get() == Some(mutant)
}

#[cfg(feature = "mutants")]
pub use planted::Planted;

#[cfg(feature = "mutants")]
mod planted {
    extern crate std;

    use core::cell::Cell;
    use core::marker::PhantomData;

    use super::Mutant;

    std::thread_local! {
        pub(super) static PLANTED: Cell<Option<Mutant>> = const { Cell::new(None) };
    }

    /// Keeps a mutant planted in this thread until the guard is dropped.
    #[derive(Debug)]
    #[must_use = "the mutant lives as long as this"]
    pub struct Planted {
        before: Option<Mutant>,
        /// Not `Send`: the mutant is planted in this thread only.
        _here: PhantomData<*const ()>,
    }

    impl Mutant {
        /// Breaks this rule in this thread, and this rule only, until the guard is dropped.
        pub fn plant(self) -> Planted {
            Planted {
                before: PLANTED.replace(Some(self)),
                _here: PhantomData,
            }
        }
    }

    impl Drop for Planted {
        fn drop(&mut self) {
            PLANTED.set(self.before);
        }
    }
}

/// Each entry has a mutant's name, its crate, the `World` that must catch it, and a description.
macro_rules! mutants {
    ($($(#[$doc:meta])* $name:ident: $krate:literal, $world:ident, $what:literal;)*) => {
        /// A rule that is broken on purpose. Each is a real or a plausible bug.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum Mutant {
            $($(#[$doc])* $name,)*
        }

        impl Mutant {
            /// Every mutant, by crate.
            pub const ALL: &'static [Self] = &[$(Self::$name),*];

            /// Its name.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name),)* }
            }

            /// What it does wrong, in a line.
            #[must_use]
            pub const fn what(self) -> &'static str {
                match self { $(Self::$name => $what,)* }
            }

            /// The crate that contains it.
            #[must_use]
            pub const fn home(self) -> &'static str {
                match self { $(Self::$name => $krate,)* }
            }

            /// The world whose runs must catch it.
            #[must_use]
            pub const fn world(self) -> World {
                match self { $(Self::$name => World::$world,)* }
            }
        }
    };
}

mutants! {
    /// Against Raft §5.2: "vote for at most one candidate in a given term". Found in
    /// implementations that did not check the vote, or did not store it.
    VotesTwice: "nori-raft", Cluster, "grants a second vote in a term";
    /// Against Raft §5.1, figure 2: "updated on stable storage before responding to RPCs". The most
    /// common bug of young implementations.
    VoteNotDurable: "nori-raft", Cluster, "sends a vote before it is durable";
    /// Against Raft §5.4.2, figure 8.
    CommitsOldTerm: "nori-raft", Cluster,
        "commits an entry of an earlier term by counting replicas";
    /// Against dissertation §6.4.1: the follower may have answered late, or its answer may have
    /// been delayed.
    LeaseFromReceive: "nori-raft", Cluster,
        "starts the lease when the replies arrive, not when the heartbeat round was sent";
    /// Against dissertation §6.4.1: a leader that was paused or cut off keeps its old lease.
    LeaseNeverEnds: "nori-raft", Cluster, "serves reads under an expired lease";
    /// Against Raft §5.3, figure 2.
    AckBeforeDurable: "nori-raft", Cluster, "acknowledges entries before they are durable";
    /// A leader must keep sending until it knows that every follower has all entries.
    SleepsWhileBehind: "nori-raft", Cluster,
        "quiesces a group while a follower is missing entries";
    /// Against dissertation §6.4.1: a leader that sleeps does not renew its lease.
    LeaseWhileAsleep: "nori-raft", Cluster, "treats its lease as valid when it wakes as leader";
    /// Against Raft §5.4.1.
    NoLogCheck: "nori-raft", Cluster, "grants a vote to a candidate whose log is behind";
    /// After a restart the node can vote again in the same term. Upstream's servers stored neither
    /// the term nor the vote.
    VoteNotStored: "nori-raft", Cluster, "stores the term without the vote";
    /// A delayed vote would count for a later candidacy of the same node.
    CountsOldVotes: "nori-raft", Unit, "counts votes of an earlier term";
    /// Against dissertation §4.2.3 and §6.4.1: a lease is safe only if voters ignore candidates
    /// while they hear from their leader.
    VotesDuringALease: "nori-raft", Cluster,
        "grants votes although it recently heard from its leader";
    /// A restarted voter has forgotten that it recently heard from a leader.
    RestartForgetsTheLease: "nori-raft", Cluster,
        "votes right after a restart, although it may just have renewed the leader's lease";
    /// Raft §5.3: upstream's servers accepted acknowledgements of any term.
    AckWithoutTermCheck: "nori-raft", Unit, "accepts acknowledgements from earlier terms";
    /// The ABA problem of asynchronous storage: a late completion for entries that were truncated
    /// and appended again.
    CutWritesCount: "nori-raft", Unit,
        "treats entries as durable although a later write replaces them";
    /// Dissertation §6.4: a new leader does not know yet what is committed.
    ReadBeforeFirstCommit: "nori-raft", Cluster,
        "serves reads before an entry from its term is committed";
    /// A heartbeat round that was sent before the read arrived proves nothing about later moments.
    /// A single round counter for all reads has this bug.
    ReadJoinsRoundUnderWay: "nori-raft", Unit,
        "confirms a read with a heartbeat round that was sent before the read arrived";
    /// Raft §8.
    ReadWithoutARound: "nori-raft", Cluster,
        "serves reads without confirming that it is still the leader";
    /// Dissertation §6.4: a follower asks the leader, since its own commit index may be behind.
    FollowerDoesNotAsk: "nori-raft", Cluster,
        "serves follower reads at its own commit index, without asking the leader";
    /// The leader's answer to an earlier read may lack writes that were committed since.
    FollowerJoinsQuestion: "nori-raft", Unit,
        "serves a follower read with a read index that was requested before the read arrived";
    /// Raft §5.3: a majority of all voters, in which the leader counts once.
    LeaderCountsTwice: "nori-raft", Cluster,
        "counts itself twice when it computes the commit index";
    /// Dissertation §4.1: a server uses the latest configuration in its log, committed or not.
    ConfigurationAtCommit: "nori-raft", Unit, "uses a new configuration only once it is committed";
    /// Raft §6: agreement needs majorities of both configurations.
    JointByOneHalf: "nori-raft", Unit,
        "requires only a majority of the incoming voters in a joint configuration";
    /// Dissertation §4.2.1: new servers join as non-voting members.
    LearnerCounts: "nori-raft", Unit, "counts learners towards the commit index";
    /// The bug in single-server changes (raft-dev, 2015): the majorities of two uncommitted
    /// configurations need not overlap.
    ChangesBeforeFirstCommit: "nori-raft", Unit,
        "changes the membership before an entry of its term, or the previous change, is committed";
    /// Raft figure 13: a snapshot includes the latest configuration.
    SnapshotForgetsMembers: "nori-raft", Unit,
        "keeps its old configuration when it installs a snapshot";
    /// Raft §6: a leader that manages a cluster without itself does not count itself.
    RemovedLeaderCounts: "nori-raft", Unit,
        "stays leader and counts itself after it is removed from the configuration";
    /// A witness votes and acknowledges, and holds no data.
    WitnessGetsCommands: "nori-raft", Unit, "sends commands to witnesses";
    /// Dissertation §6.4.1 assumes bounded clock drift; a jump of the clock exceeds every bound.
    LeaseOutlivesPause: "nori-raft", Unit, "keeps its lease after a pause or a clock jump";
    /// Dissertation §3.10: once a transfer is given up, its delayed messages must have no effect.
    StaleTransferHeeded: "nori-raft", Unit,
        "campaigns and votes for a leadership transfer that the leader aborted";
    /// Raft §5.3 compares index and term.
    PrevTermNotCompared: "nori-raft", Cluster,
        "accepts entries without comparing the term of the preceding entry";
    /// Raft figure 2, receiver step 3: only a conflict truncates the log. Otherwise repeated and
    /// delayed messages remove acknowledged entries.
    DelayedAppendCuts: "nori-raft", Cluster,
        "truncates its log after the last entry of a delayed append";
    /// Raft figure 2, receiver step 5: "index of last new entry".
    CommitsUnverified: "nori-raft", Cluster,
        "limits the commit index by the end of its log, not by the last matching entry";
    /// A follower acknowledges only the entries that match the leader's log, not its whole log.
    AcksWholeLog: "nori-raft", Cluster,
        "acknowledges its whole log, even entries that do not match the leader's";
    /// Raft figure 13, step 6: "retain log entries following it". Upstream's compaction dropped them.
    SnapshotDropsTail: "nori-raft", Unit, "also drops the entries after a snapshot";
    /// Alagappan et al., FAST '18: an acknowledged entry may be committed.
    VotesWhileDamaged: "nori-raft", Cluster, "votes although it lost entries that it acknowledged";
    /// The same paper: an acknowledgement covers every earlier entry.
    AcksWhatItLost: "nori-raft", Unit, "acknowledges entries that follow a lost entry";
    /// A peer's entry at that index may come from another leader and never have been committed.
    RepairTakesAnyTerm: "nori-raft", Unit, "repairs its log with entries of any term";
    /// The entries after a lost one were acknowledged, too.
    RepairCuts: "nori-raft", Cluster,
        "stores repaired entries as an append, which truncates the entries after them";
    /// The log may have been replaced while it was read.
    FetchedOfAnyTerm: "nori-raft", Unit,
        "uses entries read back from the log without checking their term";
    /// A log's writes may finish in any order.
    LaterWriteCompletesEarlier: "nori-raft", Unit,
        "marks all earlier writes as complete when a later write completes";
    /// The commit index may lie above entries that were lost.
    AppliesWhatItLost: "nori-raft", Unit,
        "applies up to the commit index although entries below it are lost";
    /// Entries that wait for a slow state machine would fill the memory.
    ApplierFlooded: "nori-raft", Unit, "ignores the limit on unapplied entries";
    /// Raft §5.3: "decrements nextIndex and retries".
    NeverStepsBack: "nori-raft", Cluster, "probes again at the index that the follower rejected";

    /// An empty directory may replace that of a node that has voted. The node's second vote can
    /// then elect a leader that lacks acknowledged writes.
    FoundsUnasked: "norikv-node", Cluster,
        "bootstraps a new cluster from an empty data directory without contacting the other nodes";
    /// One power cut can leave two of three replicas unsure of their state, and they may hold the
    /// only copies.
    ErasesVoterInDoubt: "norikv-node", Cluster,
        "erases a replica that may have lost its vote before a confirmed leader makes it a learner";
    /// Nodes with different settings place keys and count majorities differently.
    HearsOtherClusters: "norikv-node", Cluster,
        "accepts peers that have different cluster settings";
    /// Upstream decided compare-and-set at the proposal: 16 of 16 concurrent ones succeeded.
    CasNotDecidedAtApply: "norikv-node", Cluster, "applies a compare-and-set without comparing";
    /// If a leader restarts quickly, its followers notice no silence, but it has forgotten that it
    /// was the leader. No simulated run catches this: the lost connection also wakes the groups,
    /// and the new replica campaigns.
    NewStartUnnoticed: "norikv-node", Unit,
        "leaves groups quiesced after their leader's node has restarted";
    /// The votes were granted to an earlier replica that had a longer log than the replica that
    /// counts them. Simulated runs catch this mutant, and the next two, only once in hundreds.
    LateVoteCounts: "norikv-node", Unit,
        "counts votes that were granted to an earlier replica on the same node";
    /// A node that lags may still rely on the earlier replica of the same node.
    EmptyReplicaVotes: "norikv-node", Unit,
        "lets a replica that started empty vote before it has caught up with its leader";
    /// The leader that added the node again relies on the replica's data.
    OldRemovalCounts: "norikv-node", Unit,
        "removes a replica although a later configuration in its log adds it again";
    /// A repeated request then writes a second time.
    SessionsIgnored: "norikv-node", Cluster,
        "executes a retried write again despite its idempotency key";
    /// The repetition wrote nothing, so no value has its version.
    RepeatAnsweredAnew: "norikv-node", Cluster,
        "responds to a retried write with the retry's version";
    /// Upstream did not store which request an idempotency key was used for.
    NameBoundToNoRequest: "norikv-node", Unit,
        "treats a different request with the same idempotency key as a retry";
    /// A group remembers a limited number of idempotency keys. An unknown key may have been used
    /// and forgotten.
    NameAgeIgnored: "norikv-node", Unit,
        "executes a retried write although its idempotency key may have been forgotten";
    /// Each replica has its own clock, so replicas would disagree on which values have expired.
    ExpiryByLocalClock: "norikv-node", Cluster,
        "expires values by its local clock, not by the replicated time";
    /// The page's cursor then covers an event that the page lacks.
    WatchSkipsAVersion: "norikv-node", Cluster, "omits the last event from a page of watch events";
    /// The group's time is the highest stamp so far. If the newest stamp counted, a leader whose
    /// clock is behind would bring expired values back. Leaders stamp no earlier than their log,
    /// but those of older versions could.
    StampGoesBack: "norikv-node", Unit,
        "sets the replicated time to each command's timestamp, even an older one";
    /// With a leader's clock set back, the group's time would stand still and nothing would expire.
    StampsByWallClock: "norikv-node", Cluster,
        "timestamps commands with its wall clock, even if the replicated time is ahead";
    /// A watch that was woken for a group has not seen the group's events until it reads them.
    WatchSkipsUnread: "norikv-node", Cluster,
        "moves a watch's cursor past events that the watch has not read";
    /// A cursor is the position after the last event that was delivered.
    WatchRepeats: "norikv-node", Cluster, "delivers the events at a watch's cursor again";
    /// No watch here has seen the events that a snapshot skips.
    WatchOverSnapshot: "norikv-node", Cluster,
        "continues a watch across a snapshot and misses the events that it covers";
    /// A watch that begins at the scan's cursor then misses that entry.
    ScanCursorAhead: "norikv-node", Cluster,
        "returns a scan cursor one log entry ahead of the state that the scan read";
    /// Each step of a transaction sees the effects of the steps before it.
    StepsMissEachOther: "norikv-node", Cluster,
        "hides a transaction's earlier steps from its later steps";
    /// The session table is part of the state machine.
    SnapshotWithoutSessions: "norikv-node", Cluster, "leaves the sessions out of snapshots";
    /// Dissertation §6.4, step 4: wait until the read index is applied.
    ReadsBeforeApplied: "norikv-node", Cluster, "serves a read before its read index is applied";
    /// Upstream: concurrent proposals shared an index and all were acknowledged.
    OutcomeByIndexAlone: "norikv-node", Cluster,
        "responds to a proposal with the outcome of another term's entry at the same index";
    /// A write without an idempotency key must not be proposed twice.
    LostWriteProposedAgain: "norikv-node", Cluster,
        "proposes a write again although the first proposal may still be applied";
    /// Upstream's compaction dropped entries that were still needed.
    LogReleasedUnflushed: "norikv-node", Cluster,
        "releases log entries that are applied but not flushed";
    /// An off-by-one error in the applied index.
    RestartAppliesLastAgain: "norikv-node", Cluster,
        "executes the last applied entry again after a restart";
    /// The table at the start of a segment replaces the segments before it.
    TableForgetsVote: "nori-raft-wal", Cluster,
        "writes a group's term without its vote when the log rotates";
    /// A rewritten entry is not a new one.
    RewriteCuts: "nori-raft-wal", Cluster,
        "replays a relocated entry as an append, which truncates the entries after it";

    /// Data in the device's cache does not survive a power cut.
    CommitUnsynced: "nori-wal", Cluster, "reports a group commit as durable without a sync";
    /// A failed sync may lose data, and a later sync that succeeds does not bring it back.
    SyncErrorSwallowed: "nori-wal", Cluster,
        "reports a group commit as durable although its sync failed";
    /// The end of a segment names the next segment.
    RotationUnsynced: "nori-wal", Storage, "does not sync the end of a segment at rotation";
    /// Creates and deletes reach the disk in any order.
    ReleaseWithoutBarrier: "nori-wal", Storage,
        "releases segments without a barrier between them";
    /// Bytes that can be read after a crash are not necessarily durable.
    BridgeUnsynced: "nori-wal", Cluster, "does not sync the data that it rewrites during recovery";
    /// Found in other logs: a silent hole.
    BadRecordSkipped: "nori-wal", Storage,
        "skips corrupt records and replays the records after them";
    /// Found in other logs.
    OneSegmentReplayed: "nori-wal", Cluster, "replays only the first segment";
    /// Corruption of acknowledged bytes then looks like a torn tail.
    WatermarkNotCarried: "nori-wal", Storage, "writes a stale sync watermark into its frames";

    /// The runs of level 0 overlap. If a newer run moves down alone, reads find older versions.
    NewestRunCompactedAlone: "nori-lsm", Storage,
        "compacts the newest run of level 0 below the older ones";
    /// The older of two versions wins.
    OldestRunFirst: "nori-lsm", Storage, "searches the oldest run of level 0 first";
    /// A deleted key reappears.
    TombstoneDroppedEarly: "nori-lsm", Storage,
        "drops tombstones although deeper levels hold older versions";
    /// Found in other engines: during a flush an acknowledged key is not found.
    WaitingMemtablesNotSearched: "nori-lsm", Storage,
        "does not search memtables that are waiting to be flushed";
    /// Found in other engines: the last level is not searched.
    LowerLevelsNotSearched: "nori-lsm", Storage, "does not search levels below the first";
    /// A snapshot sees every write up to its sequence number, and none after it.
    SnapshotSeesLater: "nori-lsm", Storage, "lets a snapshot see later writes";
    /// Found in other engines.
    IterGivesDeleted: "nori-lsm", Storage, "returns deleted keys in scans";
    /// A manifest edit is durable only once it is synced.
    EditUnsynced: "nori-lsm", Storage, "does not sync the manifest";
    /// Found in other engines.
    TablesDeletedBeforeEdit: "nori-lsm", Storage,
        "deletes the inputs of a compaction before the manifest records the outputs";
    /// The log is the only durable copy of the active memtable.
    UnflushedLogReleased: "nori-lsm", Storage,
        "also releases the log of the active memtable after a flush";
    /// Found in other engines: after a crash a new file overwrites a live one.
    TableNumberReused: "nori-lsm", Storage, "reuses table numbers after a restart";
    /// Found in other engines.
    DamagedReadAsAbsent: "nori-lsm", Storage, "treats an unreadable table as empty";
    /// Found in other engines.
    ObsoleteTablesKept: "nori-lsm", Storage, "never deletes the inputs of a compaction";
    /// A snapshot of a group replaces all of it.
    ReplacedRangeKeepsKeys: "nori-lsm", Cluster,
        "keeps the old keys of a range when a snapshot replaces it";

    /// Found in other engines: one flipped byte is a wrong value.
    BlockNotVerified: "nori-sstable", Storage, "reads blocks without verifying their checksums";
    /// An index search with "greater than" in place of "not less than".
    BoundaryKeyMissed: "nori-sstable", Storage,
        "looks for the last key of a block in the next block";
    /// A key must be hashed the same way when it is added and when it is looked up.
    FilterHashesPrefix: "nori-sstable", Storage,
        "hashes the first 8 bytes of a key into the filter";

    /// SWIM §4.2: a suspect that does not refute is faulty.
    SuspicionNeverExpires: "nori-swim", Gossip, "never declares a suspect faulty";
    /// SWIM §4.2: only a higher incarnation overrides a suspicion.
    RefutationNotRaised: "nori-swim", Gossip, "refutes without raising its incarnation";
    /// Upstream never passed on the results of indirect probes.
    IndirectAckDropped: "nori-swim", Unit, "does not forward the ack of an indirect probe";
    /// Upstream sent every gossip message once.
    RumourSentOnce: "nori-swim", Unit, "sends each rumour once";
    /// SWIM §4.2: a member knows its own state, and refutes wrong statements about itself.
    BelievesOthersOfItself: "nori-swim", Gossip,
        "accepts gossip about itself instead of refuting it";
    /// After a partition, two halves that consider each other faulty would never merge again.
    FaultyNeverTriedAgain: "nori-swim", Gossip, "never contacts a faulty member again";
    /// SWIM §4.2: an alive message from before the verdict does not override it.
    OldAliveRevives: "nori-swim", Gossip, "revives a faulty member on a stale alive message";

    /// One clock that is ahead then expires values early, and for good.
    TrustsOwnClock: "norikv-node", Cluster, "relies only on its own clock for the time of day";
    /// A request that waited in a socket then overwrites a newer write.
    PauseNotCounted: "norikv-node", Cluster, "does not add its own pauses to the age of a write";
    /// Its client cannot tell a quiet cluster from a node that is cut off.
    WatchIgnoresSilence: "norikv-node", Cluster, "continues a watch although it has lost contact with the leader";
    /// A cursor from before the recovery then skips new writes.
    RecoveryReusesIndexes: "norikv-node", Cluster,
        "reuses the indexes of lost entries in a recovered group";
    /// Lost nodes that have changed their map often enough then serve beside the survivors.
    RecoveryOutranked: "norikv-node", Cluster, "counts a recovery as a single cluster map change";
    /// The group then has no majority, although the recovery is done.
    RecoveryCountsEmpty: "norikv-node", Cluster, "counts a voter on an empty disk as a survivor";
    /// The change takes effect at once, and can never commit.
    RemovesLiveVoter: "norikv-node", Cluster,
        "removes a voter although the others have no live majority";
    /// The move can never end.
    PlansSoleReplicaAway: "norikv-node", Cluster, "places a group's only replica on an unavailable node";
    /// A leader never sends entries that a follower has acknowledged.
    OldCopyUnnoticed: "norikv-node", Cluster, "keeps a replica whose disk is an old copy";
    /// Without a map no node can be invited or removed.
    MapAwaitsAllFounders: "norikv-node", Cluster,
        "does not create the cluster map until every initial member has started";
    /// A node may answer with an empty disk, or while it is cut off from its peers.
    HealthCountsAnswers: "norikv-node", Cluster, "counts every voter that responds as healthy";
    /// The other voters may be down or empty.
    MayStopByPlan: "norikv-node", Cluster, "lets a node stop if its groups list enough other voters";
    /// A watch then hears that a value has expired which was deleted.
    ExpiryAfterDelete: "norikv-node", Cluster, "keeps the timer of a deleted key";
    /// The replica then misses the events of expiries.
    SnapshotWithoutTimers: "norikv-node", Cluster, "leaves the timers out of snapshots";
    /// Its groups commit, but it applies and answers nothing.
    StalledLeaderStays: "norikv-node", Cluster, "remains leader while its disk is stalled";
    /// A node with a hung disk still answers.
    HealthIgnoresStalls: "norikv-node", Cluster, "counts a voter with a stalled disk as healthy";
    /// The other replicas have the keys.
    DamagedReadFails: "norikv-node", Cluster, "fails a read that hits a corrupt table";
    /// The next start meets the same table.
    DamageHaltsNode: "norikv-node", Cluster, "halts when a table is corrupt";
    /// The keys in those blocks are then lost.
    DamagedTableDroppedEarly: "nori-lsm", Cluster,
        "rewrites a corrupt table before its unreadable blocks are replaced";
    /// The node then fills up, and its groups refuse writes.
    ReplicaIgnoresRoom: "norikv-node", Cluster, "accepts a new replica without enough free space";
    /// The group is as it was, so the node can go on.
    InstallWithoutRoomHalts: "norikv-node", Cluster, "halts when there is no space for a snapshot";
    /// Two voters that do not reach each other are no majority.
    MayStopIgnoresLinks: "norikv-node", Cluster, "allows a node to stop although it is the only relay around a broken link";
    /// A balancer then takes both ends of a cut link out.
    RelayedNodeUnready: "norikv-node", Cluster, "reports not ready while it serves requests through a relay";
    /// The caller waits out its timeout.
    CongestedAnswerDropped: "norikv-node", Cluster, "drops responses to a peer whose send queue is full";
    /// A get between the commit and the group's part then returns the old value.
    GetIgnoresLock: "norikv-node", Cluster, "serves a get of a locked key";
    /// A range deletion then takes a position below the transaction's write, and the key survives.
    ScanIgnoresLocks: "norikv-node", Cluster, "serves a scan or a count that covers a locked key";
    /// The transaction's write then undoes the put.
    WriteIgnoresLock: "norikv-node", Cluster, "applies a put of a locked key";
    /// Write skew: two transactions read each other's keys, and both see the old values.
    ReadKeyNotLocked: "norikv-node", Cluster, "does not lock a key that a transaction only reads";
    /// The home may commit all the same, and only its own keys are written.
    LockReleasedByTimeout: "norikv-node", Cluster, "releases an old lock without checking with its coordinator group";
    /// The other groups have released their locks.
    CommitWithoutLock: "norikv-node", Cluster, "commits an attempt that was aborted";
    /// A group that was cut off then finds no decision, and releases its lock.
    DecisionForgottenEarly: "norikv-node", Cluster, "deletes a commit record before every participant has stored its writes";
    /// The commit may have been applied, and the transaction then runs twice.
    LostCommitTakenForAbort: "norikv-node", Unit, "restarts a transaction after its commit gets no response";
    /// One of its locks may have been aborted before it took the next.
    ReaderSkipsCommit: "norikv-node", Cluster, "responds to a read-only transaction without committing it";
    /// A transaction then writes under a lease that a client has seen expire.
    LockedValueExpires: "norikv-node", Cluster, "lets a locked value expire";
    /// A later get then finds a key that the transaction did not.
    ExpiresByOtherGroup: "norikv-node", Cluster, "checks a key's expiry against another group's time";
    /// A watch then moves its cursor past the write, and an incremental backup loses it.
    FinishWakesNoWatch: "norikv-node", Cluster, "does not notify watches of a transaction's writes in a participant group";
    /// The expiry event then never comes.
    FinishStartsNoSweep: "norikv-node", Unit, "does not start an expiry sweep for keys that a transaction wrote";
    /// A transaction may run between the reads of two groups.
    CutReadsOnce: "norikv-node", Cluster, "takes a consistent cut from a single round of log positions";
    /// Both rounds may fall between a commit and another group's part.
    CutIgnoresLocks: "norikv-node", Cluster, "takes a consistent cut while keys are locked";
    /// A follower may be behind, and a write may fall between the reads of two groups.
    ReadSkipsValidation: "norikv-node", Cluster, "returns a page without validating it";
    /// The transaction may have committed in another group already.
    ValidationIgnoresLocks: "norikv-node", Cluster, "validates a read while one of its keys is locked";
    /// A write may then fall between the reads of two groups.
    ValidationPrecedesRead: "norikv-node", Cluster, "confirms the leaders before it reads a page, instead of after";
    /// An apply releases its locks before it adds its events.
    ValidationMissesNewestEvents: "norikv-node", Cluster, "validates a read by a history that is behind its view";
    /// The validation covers only the entries after that position.
    PinBelowPosition: "norikv-node", Cluster, "pins a follower that is behind the leader's position";
    /// It may have writes that came after the validation.
    LatePinCounts: "norikv-node", Cluster, "reads a pin that was taken after its validation began";
    /// The pages of one scan then show different states.
    LostPinReadsLiveData: "norikv-node", Cluster, "reads the live store when a pin is gone";
    /// A node that is cut off, or only behind, then lists old values.
    ScanWithoutRound: "norikv-node", Cluster, "scans the local replicas without confirming their leaders";
    /// The report may be older than the read, which then misses an acknowledged write.
    ReportCountsInLaterRound: "norikv-node", Cluster, "confirms a read with a report that was sent for an earlier term round";
    /// The log is then replayed over the state that it has already changed.
    SealedWithoutRecords: "norikv-node", Cluster, "flushes a memtable without the records of its groups";
    /// The receiver then applies entries again that the snapshot already has.
    ExportsOlderRecord: "norikv-node", Cluster, "exports a group with the record of its last flush";
    /// One bad sector then destroys the records and their proof, which looks like a torn tail.
    SealSharesSector: "nori-wal", Cluster, "writes a seal in the same sector as the records that it marks as durable";
    /// The node then votes for a candidate that lacks the entries that it had acknowledged.
    MissingLogIsEmpty: "nori-raft-wal", Cluster, "treats a log whose files were deleted as empty";
    /// The queues then grow until every request times out.
    AdmitsEverything: "norikv-node", Overload, "admits every request immediately";
    /// The copies then fill the link to a follower that is merely slow.
    ResendsQueuedEntries: "nori-raft", Overload, "resends entries after one election timeout";
    /// The backlog of all groups then waits in the transport's queue.
    IgnoresSendWindow: "norikv-node", Overload, "limits the entries in flight only per group";
    /// A full link then looks like a dead leader.
    HeartbeatsQueueBehindEntries: "norikv-node", Overload, "sends heartbeats on the same stream as entries";
    /// Requests for a lost group then use up the capacity of the healthy ones.
    BlockedRequestKeepsSlot: "norikv-node", Overload, "counts a request without a leader as load";
    /// A batch lacks the events of prefixes that were added to the filter later.
    StreamIgnoresFilterVersion: "norikv-node", Cluster,
        "serves a watch from batches whose filter lacked its prefix";
    /// Its keys are missing, or have older values.
    HoleReadAsEmpty: "norikv-node", Cluster,
        "scans an unreadable range as if it were empty";
    /// Those writes are lost on the repaired replica.
    RepairFromOutdatedCopy: "norikv-node", Cluster,
        "repairs a range from a replica that lacks its last writes";
    /// The writes since that copy are lost on the repaired replica.
    RepairUndoesLaterWrites: "norikv-node", Cluster,
        "overwrites a whole range with a peer's copy";
    /// They are then absent, and nobody has discarded them.
    RepairDropsLostKeys: "norikv-node", Cluster,
        "marks a range as repaired although the index lists unreadable keys in it";
    /// The entries in between then see their own results.
    RepairAheadOfLog: "norikv-node", Cluster,
        "repairs a range from a copy that is ahead of the replica";
    /// The replicas then differ.
    DiscardWithoutFreeze: "norikv-node", Cluster,
        "discards keys on one replica while the others keep running";
    /// A new replica replays it, and has the discarded keys.
    DiscardKeepsLog: "norikv-node", Unit,
        "keeps the log from before a discard";
    /// It blocks all keys of its group.
    CorruptWriteProposed: "norikv-node", Cluster,
        "proposes a write that needs a record known to be corrupt";
    /// A repair then copies deleted keys back from a replica that has missed the deletes.
    HoleDatedByNewestEntry: "nori-lsm", Storage,
        "takes a corrupt table's newest entry for the last change in its range";
    /// The tables may hold the only intact copy of a key.
    RejoinErasesTables: "norikv-node", Unit,
        "erases a recovering replica's tables before it has their replacement";
    /// A majority of rebuilt replicas with corrupt tables then never votes again.
    OriginOnlyInTables: "norikv-node", Unit,
        "keeps no copy of a replica's origin in the log";
    /// If the only intact replica is an entry behind, the group never elects a leader.
    SuspendedRejectsOlderSnapshot: "norikv-node", Unit,
        "rejects an older snapshot although the suspended replica's log has the entries since";
    /// Each piece of a split gap keeps the whole count, so a registry multiplies it until it overflows.
    GapCountMultiplies: "nori-lsm", Storage,
        "adds up the entry counts of the gaps that a scan crosses";
    /// The seqnos of those writes are then used again.
    UnflushedLogIgnored: "nori-lsm", Storage,
        "opens with an external log although its own log has unflushed writes";
    /// They then show outdated and deleted keys, and no hole warns of it.
    SalvageSpansKeyspaces: "nori-lsm", Storage,
        "omits the unreadable blocks of other keyspaces from a salvage";
    /// Such a hole can never be filled.
    HoleEndRejected: "nori-lsm", Storage,
        "rejects a range deletion of a hole that reaches the end of its keyspace";
    /// The store cannot be repaired, although another copy has the data.
    RepairNeedsEveryFile: "nori-lsm", Storage, "fails to open for repair if a file is missing";
    /// The transaction is then not serializable.
    CommitIgnoresExpiry: "nori-lsm", Storage,
        "commits a transaction although a value that it read has expired";
    /// On a hung disk, it then reports for ever that nothing has changed.
    WatchIgnoresLag: "norikv-node", Cluster,
        "continues a watch at a replica that hears its leader but applies nothing";
    /// The follower then applies entries that another leader may replace.
    AnnouncesUncommitted: "norikv-node", Cluster,
        "announces the entries that a follower's watches wait for before they are committed";
    /// A watch then misses the events between the two positions.
    StaleHistoryRestored: "norikv-node", Cluster,
        "restores a watch history that was saved at another position";
    /// The responses that wait for slow callers then take any amount of memory.
    IgnoresResponseMemory: "norikv-node", Overload, "keeps large responses although their memory is used up";
    /// They then time out, although there is room for them.
    MemoryWakesNobody: "norikv-node", Overload, "does not wake the reads that wait for memory";
    /// The revisions of the lost entries then name a second state.
    RevisionIgnoresEra: "norikv-node", Cluster, "continues a namespace's revisions after a recovery";
    /// A client that resumes there misses them.
    ProgressPassesEvents: "norikv-protocol", Cluster,
        "reports progress to a watcher that has yet to get earlier events";
    /// One namespace's watchers then keep the thread from all other tenants.
    FeedStepUnbounded: "norikv-protocol", Cluster, "lets one step of a feed do all its work";
    /// A watch that starts there then misses its deletions.
    SweepsCompactedRevision: "norikv-node", Cluster, "sweeps the changes of the compacted revision too";
    /// Only a run with a small `node_read_step_records` has enough keys to show it.
    ReadNeverPauses: "norikv-node", Unit, "finishes a read of a namespace in one step, however long it is";
    /// A renewal that came just before the entry is then lost.
    ExpireUnchecked: "norikv-node", Cluster, "ends a lease without checking its deadline again";
    /// An overloaded namespace then loses its leases.
    ShedsRenewals: "norikv-node", Overload, "queues renewals of leases behind other writes";
    /// The clients have had no leader at which to renew them.
    NewLeaderExpiresAtOnce: "norikv-node", Cluster,
        "lets a new leader end the leases whose deadline has passed";
}

#[cfg(all(test, feature = "mutants"))]
mod tests;
