//! The report of a run with transactions, and the least that such a run must have done.

use std::fmt::{self, Write};
use std::time::Duration;

use serde::Serialize;

use crate::judgement::{Judgement, Outcome};
use crate::report::Report;

/// Transactions across groups under faults.
#[derive(Debug, Clone, Serialize)]
pub struct TransactionsReport {
    /// The time of every packet between nodes, if that was the only fault.
    pub delay_ms: Option<u64>,
    /// The bank and its backups.
    pub bank: BankCounts,
    /// The list-append transactions.
    pub lists: ListCounts,
    /// Milliseconds at rest until no node reported a lock; `None` if that was not reached.
    pub unlocked_ms: Option<u64>,
    /// The faults, the clients of single keys, and all violations.
    #[serde(flatten)]
    pub run: Report,
}

/// What the bank's clients did.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct BankCounts {
    /// Transfers that committed.
    pub transfers: u64,
    /// Those of them whose accounts are in two groups.
    pub transfers_across_groups: u64,
    /// Committed transfers that were scripts.
    pub script_transfers: u64,
    /// Transfers from an account whose balance was too low.
    pub transfers_declined: u64,
    /// Transfers that were rejected or got no response.
    pub transfers_failed: u64,
    /// Transactions that read all accounts.
    pub reads: u64,
    /// Such transactions that failed.
    pub reads_failed: u64,
    /// Scripts that read all accounts.
    pub script_reads: u64,
    /// Such scripts that failed.
    pub script_reads_failed: u64,
    /// Snapshots of all accounts.
    pub snapshots: u64,
    /// Snapshots that failed.
    pub snapshots_failed: u64,
    /// Scans of all accounts, in several pages.
    pub scans: u64,
    /// Such scans that failed.
    pub scans_failed: u64,
    /// Gets of all accounts.
    pub gets: u64,
    /// Such gets that failed.
    pub gets_failed: u64,
    /// Exports of all accounts.
    pub exports: u64,
    /// Such exports that failed.
    pub exports_failed: u64,
    /// Transactions that renamed a parcel.
    pub renames: u64,
    /// Such transactions that failed.
    pub renames_failed: u64,
    /// Counts of the parcels.
    pub counts: u64,
    /// Such counts that failed.
    pub counts_failed: u64,
    /// Full backups.
    pub full_backups: u64,
    /// Incremental backups.
    pub incremental_backups: u64,
    /// Backups of both kinds that say that they hold one moment.
    pub backups_of_one_moment: u64,
    /// Backups of both kinds that were complete before the plan ended.
    pub backups_in_time: u64,
    /// Backups that failed.
    pub backups_failed: u64,
    /// Backups that were restored, and had the right total.
    pub restored: u64,
    /// The number of different sets of balances in them.
    pub restored_states: u64,
}

/// What the list-append clients did.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ListCounts {
    /// Transactions that committed.
    pub committed: u64,
    /// Those of them with keys in several groups, without the reads at rest.
    pub across_groups: u64,
    /// Committed scripts that appended.
    pub scripts: u64,
    /// Committed transactions that were a plain `MGET`.
    pub mgets: u64,
    /// Transactions that had no effect.
    pub refused: u64,
    /// Transactions whose outcome is unknown.
    pub unknown: u64,
    /// What the checker found in a copy of the history with one torn transaction. Empty unless it
    /// then passed the real history.
    pub planted_anomalies: Vec<String>,
}

impl BankCounts {
    pub(super) const fn backups(&self) -> u64 {
        self.full_backups + self.incremental_backups
    }

    /// A kind of call that has not succeeded yet.
    pub(super) fn missing(&self, has_readers: bool) -> Option<&'static str> {
        let kinds = [
            ("transfer across groups", self.transfers_across_groups == 0),
            ("transactional read", has_readers && self.reads == 0),
            ("transfer by script", self.script_transfers == 0),
            ("read by script", has_readers && self.script_reads == 0),
            ("snapshot", has_readers && self.snapshots == 0),
            ("scan", has_readers && self.scans == 0),
            ("multi-key get", has_readers && self.gets == 0),
            ("export", has_readers && self.exports == 0),
            ("rename", has_readers && self.renames == 0),
            ("count", has_readers && self.counts == 0),
            ("full backup", self.full_backups == 0),
            ("incremental backup", self.incremental_backups == 0),
        ];
        let missing = kinds.into_iter().find(|(_, is_missing)| *is_missing);
        missing.map(|(kind, _)| kind)
    }

    /// What was too rare for a plan of this `duration`. `lists` is the number of list-append
    /// transactions across groups. If the links are delayed, a pause takes seconds, and the next cut
    /// comes 99 times that later.
    pub(super) fn shortfall(
        &self,
        lists: u64,
        duration: Duration,
        is_delayed: bool,
    ) -> Option<String> {
        let seconds = duration.as_secs();
        // A plan of less than a minute may leave no quiet moment.
        let minutes = seconds / 60;
        let minutes_per_backup = if is_delayed { 10 } else { 4 };
        let (transactions, backups) = (15 * minutes, minutes.div_ceil(minutes_per_backup));
        let counts = [
            (
                "transfers across groups",
                self.transfers_across_groups,
                transactions,
            ),
            (
                "list-append transactions across groups",
                lists,
                transactions,
            ),
            ("backups", self.backups(), backups),
        ];
        let (what, count, least) = counts.into_iter().find(|(_, count, least)| count < least)?;
        Some(format!(
            "{count} {what} succeeded in {seconds} s, and {least} are needed"
        ))
    }

    fn write(&self, page: &mut String) -> fmt::Result {
        writeln!(page, "## The bank\n")?;
        writeln!(page, "| call | succeeded | failed |\n|---|--:|--:|")?;
        for (name, succeeded, failed) in [
            ("transfer", self.transfers, self.transfers_failed),
            ("transactional read", self.reads, self.reads_failed),
            (
                "read by script",
                self.script_reads,
                self.script_reads_failed,
            ),
            ("snapshot", self.snapshots, self.snapshots_failed),
            ("scan", self.scans, self.scans_failed),
            ("multi-key get", self.gets, self.gets_failed),
            ("export", self.exports, self.exports_failed),
            ("rename", self.renames, self.renames_failed),
            ("count", self.counts, self.counts_failed),
            ("backup", self.backups(), self.backups_failed),
        ] {
            writeln!(page, "| {name} | {succeeded} | {failed} |")?;
        }
        writeln!(
            page,
            "\nTransfers: {} across groups, {} by script, and {} more were declined for a low \
             balance.\nBackups: {} full, {} incremental. {} are point-in-time, and {} finished \
             before the plan did.\nRestored with the correct total: {}, with {} different sets of \
             balances.\n",
            self.transfers_across_groups,
            self.script_transfers,
            self.transfers_declined,
            self.full_backups,
            self.incremental_backups,
            self.backups_of_one_moment,
            self.backups_in_time,
            self.restored,
            self.restored_states
        )
    }
}

impl ListCounts {
    fn write(&self, page: &mut String) -> fmt::Result {
        writeln!(page, "## List-append\n")?;
        if self.planted_anomalies.is_empty() {
            return writeln!(page, "The history did not pass, or was not checked.\n");
        }
        writeln!(
            page,
            "{} transactions committed, {} of them across groups. {} had no effect, and the outcome \
             of {} is unknown.\n\
             Of those that committed, {} were scripts that appended, and {} a plain `MGET`.\n\
             The checker `adya` rejected a copy of the history with one torn transaction ({}). It \
             then found the real history strictly serializable.\n",
            self.committed,
            self.across_groups,
            self.refused,
            self.unknown,
            self.scripts,
            self.mgets,
            self.planted_anomalies.join(", ")
        )
    }
}

impl Outcome for TransactionsReport {
    fn judgement(&self) -> &Judgement {
        &self.run.judgement
    }

    fn write(&self, page: &mut String) -> fmt::Result {
        let (run, judgement) = (&self.run, self.judgement());
        let mut args = format!("transactions --seed {} --nodes {}", run.seed, run.nodes);
        if let Some(ms) = self.delay_ms {
            write!(args, " --delay-ms {ms}")?;
        }
        judgement.write_head(page, "Transactions across groups", &args, run.seconds)?;
        self.bank.write(page)?;
        self.lists.write(page)?;
        if let Some(ms) = self.unlocked_ms {
            writeln!(page, "At rest no node reported a lock after {ms} ms.\n")?;
        }
        if self.delay_ms.is_none() {
            run.write_faults(page)?;
        }
        judgement.write_operations(page)?;
        judgement.write_verdicts(page)
    }
}

#[cfg(test)]
mod tests;
