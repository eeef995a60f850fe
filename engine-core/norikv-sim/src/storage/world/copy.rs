//! Creates checkpoints and backups, then opens and verifies them.
//!
//! **Invariant: a copy has the content that the store had when the copy was made.** The target disk
//! has no faults here, because the tests of nori-lsm enumerate those.

use alloc::sync::Arc;

use nori_env::{BlockStore, Clock, Entropy, MemStore, Owner};
use nori_lsm::{Error, Log, Lsm, Options};

use super::{Checked, World, content_of};
use crate::storage::invariant::reads::check_pairs;

impl World<'_> {
    pub(super) fn copy(&mut self, backup: bool) -> Checked {
        let lsm = self.lsm();
        let target: Arc<dyn BlockStore> = Arc::new(MemStore::new());
        let (copied, fired) = self.track_faults(|world| {
            if backup {
                world.back_up(&lsm, &target)
            } else {
                lsm.checkpoint_in(&target, &mut |_| ()).map(drop)
            }
        });
        self.resolve()?;
        match copied {
            Ok(()) => self.compare(&target),
            Err(error) => self.check_error("a copy", fired, &error),
        }
    }

    /// Takes a backup and restores it.
    fn back_up(&self, lsm: &Lsm, target: &Arc<dyn BlockStore>) -> Result<(), Error> {
        let generation = lsm.backup(&self.backups, &mut |_| ())?;
        let number = generation.number;
        self.backups.restore(number, target, &mut |_| ())?;
        self.backups.prune(2).map(drop)
    }

    fn compare(&mut self, target: &Arc<dyn BlockStore>) -> Checked {
        let options = Options {
            owner: Some(Owner(2)),
            mode: nori_lsm::OpenMode::ReadOnly,
            ..self.config.lsm_options(Log::Inside)
        };
        let opened = Lsm::open_in(
            Arc::clone(target),
            Arc::clone(&self.clock) as Arc<dyn Clock>,
            Arc::clone(&self.entropy) as Arc<dyn Entropy>,
            options,
        );
        let content = opened.and_then(|lsm| Ok((content_of(&lsm)?, self.keyspaces.read(&lsm)?)));
        let (content, keyspaces) =
            content.unwrap_or_else(|error| panic!("a copy that was verified: {error}"));
        self.counters.copies += 1;
        let visible = self.model.visible(self.clock.wall());
        check_pairs("a copy", content, visible)?;
        self.keyspaces.check(keyspaces, self.clock.wall())
    }
}
