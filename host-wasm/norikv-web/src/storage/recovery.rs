//! Opens the store after a power cut, and tells what it decided.

use nori_lsm::{Error, Lsm};
use nori_wal::{ObjectKind, OpenMode, Replayed, Wal};

use super::event::StoreDecision;
use super::keys::{self, KEYS};
use super::ledger::StoreStage;
use super::log;
use super::machine::{Machine, State};

impl Machine {
    pub(super) fn recover(&mut self) -> Vec<StoreDecision> {
        // The store does not keep the log's report. A replay runs the same code and writes nothing.
        let (mut records, mut last) = (0, 0);
        let report = Wal::replay(&self.disk, OpenMode::Strict, &mut |item| {
            if let Replayed::Record { payload, .. } = item {
                records += 1;
                last = keys::record_of(payload).unwrap_or(last);
            }
        });
        let verified = StoreDecision::Verified { records, last };
        let store = match self.open() {
            Ok(store) => store,
            Err(error) => {
                self.state = State::Refused;
                let synced = matches!(error, Error::Log(nori_wal::Error::Corrupt(_)));
                let error = error.to_string();
                return vec![verified, StoreDecision::Refused { synced, error }];
            }
        };
        let tables = store.layout().tables.len();
        let orphans = log::objects(&self.disk, ObjectKind::Table).len() - tables;
        let (visible, flushed) = (store.visible_seqno(), store.flushed_seqno());
        let record = self.ledger.recovered(visible, flushed);
        let tail = report.ok().and_then(|report| report.uncertain);
        vec![
            StoreDecision::Manifest { tables, orphans },
            verified,
            tail.map_or(StoreDecision::Whole, |tail| StoreDecision::Torn {
                record,
                bytes: tail.end.0 - tail.start.0,
            }),
            StoreDecision::Replayed {
                records: visible.0 - flushed.0,
            },
            self.read_back(&store, record.unwrap_or(u32::MAX)),
        ]
    }

    /// Judges every key. The records from `gone` on did not survive this cut.
    fn read_back(&mut self, store: &Lsm, gone: u32) -> StoreDecision {
        let before = self.ledger.lost;
        for rank in 0..KEYS {
            let writes = (self.ledger.records.iter())
                .filter(|own| {
                    own.rank == rank && own.number >= gone && own.stage == StoreStage::Lost
                })
                .count();
            let answer = store.get(self.keys.get(rank));
            self.ledger.check(rank, &answer, writes.max(1));
        }
        StoreDecision::Checked {
            keys: KEYS,
            lost: self.ledger.lost - before,
            unreadable: self.ledger.unreadable(),
        }
    }
}
