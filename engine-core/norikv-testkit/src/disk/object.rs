//! A handle on one object of a [`SimDisk`].

use core::fmt;

use nori_env::{BlockObject, IoError, IoErrorKind, IoOp, ObjectId};
use norikv_types::Prng;

use super::fault::{Fate, has_no_effect};
use super::inode::InodeRef;
use super::{Damage, DamageKind, DiskState, LieKind, SimDisk};

pub(super) struct SimObject {
    pub(super) disk: SimDisk,
    pub(super) id: ObjectId,
    pub(super) generation: u64,
    pub(super) life: u64,
    /// The lowest offset at which this handle may append.
    pub(super) floor: u64,
    pub(super) inode: InodeRef,
}

impl SimObject {
    fn enter(&self, state: &mut DiskState, op: IoOp, offset: u64) -> Result<Fate, IoError> {
        if state.generation != self.generation {
            return Err(self.id.error(IoErrorKind::Fenced, op, offset));
        }
        state.enter(op, Some(self.id), offset)
    }

    /// Completes a lost or misdirected append. The inode has recorded only its range.
    fn misplace_write(&self, state: &mut DiskState, lie: LieKind, at: u64, bufs: &[&[u8]]) {
        let len = bufs.iter().map(|buf| buf.len() as u64).sum();
        state.damage.push(Damage {
            kind: DamageKind::LostWrite,
            object: self.id,
            offset: at,
            len,
        });
        let landed = match lie {
            LieKind::MisdirectedWrite { seed } => {
                let prng = &mut Prng::new(seed ^ state.counters.appends);
                state.misdirect(self.id, at, bufs, self.disk.options.unit, prng)
            }
            LieKind::LostWrite | LieKind::EmptySync => false,
        };
        if landed {
            state.counters.writes_misdirected += 1;
        } else {
            state.counters.writes_lost += 1;
        }
    }
}

impl BlockObject for SimObject {
    fn id(&self) -> ObjectId {
        self.id
    }

    fn len(&self) -> Result<u64, IoError> {
        let mut state = self.disk.state.lock();
        self.enter(&mut state, IoOp::Len, 0)?;
        Ok(self.inode.lock().extent)
    }

    fn append(&self, at: u64, bufs: &[&[u8]]) -> Result<(), IoError> {
        let mut state = self.disk.state.lock();
        let fate = self.enter(&mut state, IoOp::Append, at)?;
        let mut inode = self.inode.lock();
        assert_eq!(inode.life, self.life, "the object was recycled meanwhile");
        assert!(
            at >= self.floor && at >= inode.end,
            "an offset is written once in the life of an object"
        );
        if inode.poisoned {
            return Err(self.id.error(IoErrorKind::SyncFailed, IoOp::Append, at));
        }
        let len: u64 = bufs.iter().map(|buf| buf.len() as u64).sum();
        let growth = inode.growth(at, len);
        if !state.fits(growth) {
            return Err(self.id.error(IoErrorKind::NoSpace, IoOp::Append, at));
        }
        if inode.links > 0 {
            state.used += growth;
        }
        state.counters.appends += 1;
        state.counters.appended_bytes += len;
        if let Some(lie) = state.lies.intercept(false, self.id) {
            inode.skip(at, len);
            drop(inode);
            self.misplace_write(&mut state, lie, at, bufs);
        } else {
            let shared_unit = (!self.disk.options.psow).then_some(self.disk.options.unit);
            inode.append(at, bufs, shared_unit);
        }
        fate.finish((), IoOp::Append, Some(self.id), at)
    }

    fn sync(&self) -> Result<(), IoError> {
        let mut state = self.disk.state.lock();
        state.counters.syncs += 1;
        let entered = self.enter(&mut state, IoOp::Sync, 0);
        let mut inode = self.inode.lock();
        match entered {
            Ok(Fate::Proceed) if !inode.poisoned => {
                if state.lies.intercept(true, self.id).is_some() {
                    state.counters.syncs_lied += 1;
                    return Ok(());
                }
                inode.sync();
                drop(inode);
                state.names.make_durable(self.id);
                Ok(())
            }
            // The power failed, or the object is poisoned: unsynced writes stay unsynced.
            Ok(fate) => {
                inode.poisoned = true;
                fate.finish((), IoOp::Sync, Some(self.id), 0)?;
                Err(self.id.error(IoErrorKind::SyncFailed, IoOp::Sync, 0))
            }
            Err(error) => {
                if !has_no_effect(error.kind) {
                    inode.poisoned = true;
                    state.counters.syncs_failed += 1;
                }
                Err(error)
            }
        }
    }

    fn read_at(&self, offset: u64, dst: &mut [u8]) -> Result<(), IoError> {
        let mut state = self.disk.state.lock();
        self.enter(&mut state, IoOp::Read, offset)?;
        state.counters.reads += 1;
        state.counters.read_bytes += dst.len() as u64;
        let inode = self.inode.lock();
        let end = offset.saturating_add(dst.len() as u64);
        if end > inode.extent {
            return Err(self.id.error(IoErrorKind::ShortRead, IoOp::Read, offset));
        }
        if inode.is_bad(&(offset..end)) {
            state.counters.media_errors += 1;
            return Err(self.id.error(IoErrorKind::Media, IoOp::Read, offset));
        }
        inode.read(offset, dst);
        Ok(())
    }
}

impl fmt::Debug for SimObject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimObject")
            .field("id", &self.id)
            .field("generation", &self.generation)
            .finish_non_exhaustive()
    }
}
