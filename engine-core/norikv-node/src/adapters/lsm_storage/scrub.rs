//! Follows the LSM's scrub: acts on its findings, keeps its position, and adds the manifest to it.

use core::time::Duration;

use nori_lsm::{Lsm, ScrubPosition};
use norikv_types::Mono;

use super::Inner;
use super::errors::from_lsm;
use super::hints::Hint;
use crate::PortError;

#[derive(Debug)]
pub(super) struct Scrub {
    /// The passes that were complete at `stored_at`.
    passes: u64,
    /// Since when a restart would lose progress.
    stored_at: Mono,
    /// The store has a position, which must not outlive its pass.
    is_stored: bool,
    manifest_due: Mono,
    /// Why the manifest was last rewritten, until the host has reported it.
    pub(super) rewritten: Option<PortError>,
}

impl Scrub {
    pub(super) fn resume(lsm: &Lsm, now: Mono) -> Self {
        let stored = Hint::ScrubPosition
            .read::<Option<_>>(lsm)
            .and_then(|(_, position)| position);
        lsm.resume_scrub(
            stored.map(|(began, next, last)| ScrubPosition::new(began, next, last)),
            PERIOD,
        );
        Self {
            passes: 0,
            stored_at: now,
            is_stored: stored.is_some(),
            manifest_due: now + MANIFEST_INTERVAL,
            rewritten: None,
        }
    }
}

impl Inner {
    pub(super) fn note_scrubbed_piece(&self) {
        let (scrubbed, known) = (self.lsm.scrubbed(), self.lsm.damaged_tables());
        for finding in &scrubbed.findings {
            if known.iter().all(|table| table.object != finding.object) {
                self.lsm.set_aside(&finding.error);
            }
        }
        let (mut scrub, now) = (self.scrub.lock(), self.clock.now());
        if scrubbed.passes > scrub.passes {
            // A small store completes each pass before its position is due, and so never writes one.
            (scrub.passes, scrub.stored_at) = (scrubbed.passes, now);
            scrub.is_stored =
                scrub.is_stored && !Hint::ScrubPosition.try_store(&self.lsm, &None::<()>);
        } else if now.since(scrub.stored_at) >= STORE_INTERVAL {
            let position = scrubbed
                .position
                .map(|position| (position.began, position.next, position.last));
            scrub.is_stored |= Hint::ScrubPosition.try_store(&self.lsm, &position);
            scrub.stored_at = now;
        }
    }

    pub(super) fn scrub_manifest_if_due(&self) {
        let now = self.clock.now();
        if now < self.scrub.lock().manifest_due {
            return;
        }
        self.scrub.lock().manifest_due = now + MANIFEST_INTERVAL;
        // After an error the next check tries again. If the manifest has failed, the next flush reports that.
        if let Ok(Some(corruption)) = self.lsm.repair_manifest() {
            self.scrub.lock().rewritten = Some(from_lsm(corruption));
        }
    }
}

/// Leaves a day of the promised week for the ends of tables, which make short pieces.
const PERIOD: Duration = Duration::from_secs(6 * 24 * 3_600);
const STORE_INTERVAL: Duration = Duration::from_secs(300);
const MANIFEST_INTERVAL: Duration = Duration::from_secs(10);
