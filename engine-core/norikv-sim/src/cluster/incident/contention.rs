//! Checks that scans and the writers of their range do not starve each other.

use alloc::format;
use core::time::Duration;

use super::Script;
use crate::cluster::{Task, Violation};

impl Script<'_> {
    /// Starts each task anew as soon as it ends, until enough scans and writers have finished.
    pub(super) fn scan_busy_range(&mut self, _host: usize) {
        // A round over nine nodes rarely survives the loss of 2 % of the frames, which QUIC would send again.
        // The delays stay, since they cause the races that the checks look for.
        self.end_frame_loss();
        let began = self.now();
        // Groups that evict keys within a second reject the writes through a node whose clock has jumped. No
        // scan is the cause of that.
        self.world.workload.skip_expired_writes(true);
        let mut running = [
            Task::Churn,
            Task::Churn,
            Task::Churn,
            Task::Export,
            Task::SnapshotScan,
        ]
        .map(|task| (task, self.begin_task(task)));
        let goals = [Task::Export, Task::Churn]
            .map(|task| (task, self.world.task_successes().of(task) + SUCCESSES));
        while self.violation().is_none()
            && let Some((starved, _)) =
                (goals.iter()).find(|(task, goal)| self.world.task_successes().of(*task) < *goal)
        {
            let waited = self.now().since(began);
            if waited > TIMEOUT {
                return self.record_violation(Violation::NotConverged {
                    after_ms: u64::try_from(waited.as_millis()).unwrap_or(u64::MAX),
                    what: format!("the task {starved:?} starves on a busy range"),
                });
            }
            self.run_for_ms(1);
            for (task, id) in &mut running {
                if !self.world.workload.is_task_running(*id) {
                    *id = self.begin_task(*task);
                }
            }
        }
        self.world.workload.skip_expired_writes(false);
    }
}

/// How many scans must reach their last page, and how many writers their last write.
const SUCCESSES: u64 = 5;
const TIMEOUT: Duration = Duration::from_secs(30);
