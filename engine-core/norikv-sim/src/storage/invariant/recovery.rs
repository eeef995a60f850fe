//! **Recovery yields a gapless prefix of the writes that includes every write acknowledged as
//! durable.** The prefix may be shorter after damage that the store cannot detect: corruption in
//! the log's last commit group, a sync that falsely reported success, or a replaced disk.

use alloc::vec::Vec;

use bytes::Bytes;
use norikv_types::WallMs;

use super::reads::check_pair;
use crate::storage::StorageViolation;
use crate::storage::model::{Model, newest_slot};

/// The acknowledged writes that recovery may lose.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::storage) enum LossAllowed {
    /// No acknowledged write may be lost.
    None,
    /// Writes above this seqno may be lost, because they did not wait for a sync.
    Above(u64),
    /// Up to this many of the newest batches may be lost.
    Newest(u32),
    /// Any number of the newest batches may be lost.
    Any,
}

/// The result of the check.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(in crate::storage) struct Recovered {
    /// Acknowledged batches that were lost.
    pub lost: u32,
    /// Batches that were recovered although their write returned an error.
    pub surfaced: u32,
}

/// Determines which batches the recovered `content` includes, updates the model to match, and
/// compares the two.
pub(in crate::storage) fn check(
    model: &mut Model,
    content: &[(Bytes, Bytes)],
    seqno: u64,
    now: WallMs,
    allowed: LossAllowed,
) -> Result<Recovered, StorageViolation> {
    let newest = newest_slot(content);
    let acknowledged = model.last_attempt();
    let mut recovered = Recovered::default();
    if newest < acknowledged {
        if allowed == LossAllowed::None {
            return Err(StorageViolation::AcknowledgedLost {
                recovered: newest,
                acknowledged,
            });
        }
        recovered.lost = model.undo_after(newest);
        if let LossAllowed::Newest(explained) = allowed
            && recovered.lost > explained
        {
            return Err(StorageViolation::MoreLostThanDamaged {
                lost: recovered.lost,
                explained,
            });
        }
        if let LossAllowed::Above(durable) = allowed
            && model.seqno < durable
        {
            return Err(StorageViolation::AcknowledgedLost {
                recovered: newest,
                acknowledged,
            });
        }
        model.uncertain.clear();
    }
    let uncertain: Vec<_> = model.uncertain.drain(..).collect();
    for batch in uncertain {
        let (key, value) = batch.slot();
        let there = content
            .binary_search_by(|(own, _)| own.cmp(key))
            .is_ok_and(|at| content[at].1 == *value);
        if there {
            recovered.surfaced += 1;
            model.apply(batch);
        }
    }
    let visible = model.visible(now);
    let mut expected = visible.iter();
    let mut got = content.iter();
    loop {
        let pair = expected
            .next()
            .map(|(key, value)| (key.clone(), value.clone()));
        let have = got.next();
        check_pair("after opening the store", have, pair.as_ref())?;
        if have.is_none() {
            break;
        }
    }
    if seqno != model.seqno {
        // The manifest may record seqnos whose batches were lost in a damaged log.
        if allowed == LossAllowed::None || seqno < model.seqno {
            return Err(StorageViolation::WrongSeqno {
                got: seqno,
                expected: model.seqno,
            });
        }
        model.seqno = seqno;
    }
    Ok(recovered)
}
