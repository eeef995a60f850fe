//! A visitor's read, with its path.

use nori_lsm::{Lsm, Probe};

use super::event::{StoreAnswer, StoreChange, StoreProbe, StoreRead};
use super::keys;
use super::machine::Machine;

impl Machine {
    pub(super) fn read(&mut self, store: &Lsm, key: String) {
        let rank = self.keys.rank(key.as_bytes());
        let answer = store.get(key.as_bytes());
        if self.keys.0.get(rank) == Some(&key) {
            self.ledger.check(rank, &answer, 1);
        }
        let read = StoreRead {
            path: store.explain(key.as_bytes()).iter().map(step).collect(),
            error: answer.as_ref().err().map(ToString::to_string),
            record: answer.ok().flatten().as_deref().and_then(keys::record_of),
            key,
            rank,
        };
        self.note(self.now, StoreChange::Read { read });
    }
}

fn step(probe: &Probe) -> StoreProbe {
    let Probe { table, block, .. } = *probe;
    let answer = match probe.found {
        Ok(Some(_)) => StoreAnswer::Found,
        Ok(None) if table.is_some() && block.is_none() => StoreAnswer::Filtered,
        Ok(None) => StoreAnswer::Absent,
        Err(_) => StoreAnswer::Damaged,
    };
    StoreProbe {
        table,
        block,
        answer,
    }
}
