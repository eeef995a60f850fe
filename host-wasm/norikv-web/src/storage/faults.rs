//! Carries out a visitor's actions. Faults touch only the disk; the store has to notice them.

use nori_lsm::{Lsm, ObjectId};
use nori_wal::ObjectKind;
use norikv_testkit::Lie;

use super::action::Action;
use super::event::{StoreChange, StoreCut};
use super::ledger::{StoreHarm, StoreStage};
use super::log::{self, Place};
use super::machine::{Machine, State};

impl Machine {
    /// After an error nothing has changed.
    pub(super) fn apply(&mut self, action: &Action) -> Result<(), String> {
        let State::Open(store) = &self.state else {
            return Err("The store is not running.".into());
        };
        let store = &store.clone();
        match action {
            Action::Get(key) => self.read(store, key.clone()),
            Action::Plug => self.cut(store, StoreCut::Plug, &[]),
            Action::Tear(Some(number)) => self.tear(store, *number)?,
            Action::Tear(None) => {
                let written = self.write(store);
                let number =
                    written.map_err(|error| format!("There is no write to tear: {error}."))?;
                self.tear(store, number)?;
            }
            Action::Lie => self.will_lie = true,
            Action::FlipRecord(number) => self.flip_record(*number)?,
            Action::FlipTable(number) => self.flip_table(store, *number)?,
        }
        Ok(())
    }

    /// Syncs in vain and cuts the power at once, because an honest sync would undo the harm.
    pub(super) fn lie(&mut self, store: &Lsm) {
        self.disk.lie(Lie::empty_sync());
        self.sync(store);
        self.disk.tell_truth();
        let segments = log::objects(&self.disk, ObjectKind::Log);
        let ends: Vec<_> = segments.into_iter().map(|id| (id, 0)).collect();
        self.cut(store, StoreCut::Lie, &ends);
    }

    pub(super) fn is_flipped(&self, table: u64) -> bool {
        let table = ObjectId::table(table);
        self.disk.damage().iter().any(|own| own.object == table)
    }

    fn tear(&mut self, store: &Lsm, number: u32) -> Result<(), String> {
        let place = self.place(number)?;
        if self.ledger.record(number).map(|own| own.stage) != Some(StoreStage::Written) {
            return Err(format!(
                "Record {number} is synced, so a power cut cannot tear it."
            ));
        }
        self.cut(store, StoreCut::Tear, &[(place.segment, place.middle())]);
        Ok(())
    }

    /// Cuts the power. `ends` says how far some objects were written; the seed decides the rest.
    fn cut(&mut self, store: &Lsm, cause: StoreCut, ends: &[(ObjectId, u64)]) {
        let before = log::places(&self.disk);
        self.last_layout = store.layout();
        self.last_layout.memtables.clear();
        for (object, offset) in ends {
            self.disk.power_off_at(*object, *offset);
        }
        self.disk.crash(&mut self.prng);
        let since = self.now;
        self.state = State::Off { since, cause };
        self.job = None;
        self.will_lie = false;

        let after = log::places(&self.disk);
        for record in self.ledger.records.iter_mut().filter(|own| own.is_needed()) {
            if let Some(place) = log::find(&before, record.number)
                && log::find(&after, record.number).is_none()
            {
                record.harm = Some(place.harm(&self.disk));
            }
        }
        self.note(since, StoreChange::Cut { cause });
    }

    fn flip_record(&mut self, number: u32) -> Result<(), String> {
        let place = self.place(number)?;
        self.flip(place.segment, place.middle(), number)?;
        if let Some(record) = self.ledger.record(number) {
            record.harm = Some(StoreHarm::Flipped);
        }
        Ok(())
    }

    /// Damages a block that some key still needs, if there is one, and reads that key.
    fn flip_table(&mut self, store: &Lsm, number: u32) -> Result<(), String> {
        let tables = store.layout().tables;
        let table = (tables.iter())
            .find(|own| own.number == u64::from(number) && !self.is_flipped(own.number))
            .ok_or_else(|| format!("There is no intact table {number}."))?;
        let ranks = self.keys.rank(&table.smallest.key)..=self.keys.rank(&table.largest.key);
        let needed = self.keys.0[ranks].iter().find_map(|key| {
            let last = store.explain(key.as_bytes()).pop()?;
            let block = last.block.filter(|_| last.table == Some(table.number))?;
            Some((key.clone(), block))
        });
        let block = needed.as_ref().map_or(0, |(_, block)| *block);
        self.flip(ObjectId::table(table.number), block + INSIDE_BLOCK, number)?;
        if let Some((key, _)) = needed {
            self.read(store, key);
        }
        Ok(())
    }

    fn flip(&mut self, object: ObjectId, byte: u64, number: u32) -> Result<(), String> {
        if !self.disk.flip_bit(object, byte * 8) {
            return Err(format!("{object} has no byte {byte}."));
        }
        let table = object.kind == ObjectKind::Table;
        self.note(self.now, StoreChange::Flipped { table, number });
        Ok(())
    }

    fn place(&mut self, number: u32) -> Result<Place, String> {
        (self.ledger.record(number))
            .filter(|record| record.is_needed() && record.harm.is_none())
            .and_then(|_| log::find(&log::places(&self.disk), number))
            .ok_or_else(|| {
                format!("Record {number} is corrupt, or not in the live part of the log.")
            })
    }
}

/// An offset within the first value of a block.
const INSIDE_BLOCK: u64 = 100;
