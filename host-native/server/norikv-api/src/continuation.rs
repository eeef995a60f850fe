//! The state of a count or a range deletion between two requests, as text.
//!
//! **Invariant: a continuation is valid only for the range that it was made for.** It grants no
//! rights, so it has a checksum and no signature.
//!
//! The text is base64url without padding. Numbers are varints.
//!
//! | field | |
//! |---|---|
//! | format | the byte 1 |
//! | shard | below 1,024 |
//! | `retried_since` | 0 for none |
//! | `up_to` | the number of groups, then an index for each |
//! | key | up to the checksum; empty at the start of the shard |
//! | checksum | 8 bytes of a SHA-256 of the range and the fields above |
//!
//! A count in the order of keys has format 2: the byte 2, the last key that it counted, and the
//! checksum. A count of a snapshot has format 3, in which its [`Resume`] precedes the key.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use norikv_placement::SHARD_COUNT;
use norikv_protocol::{Position, Resume};
use norikv_types::{LogIndex, ShardId, WallMs, varint};
use ring::digest::{Context, SHA256};

use crate::cursor::take;
use crate::{KeyRange, resume};

/// Where a walk goes on. It is opaque to clients. The default is the start of a count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Continuation {
    /// The start of the next step.
    pub position: Position,
    /// Each group's log index when the deletion began, or 0 if the group had nothing to delete.
    /// Empty for a count.
    pub up_to: Vec<LogIndex>,
    /// The time of an unanswered attempt that may have run steps beyond `position`.
    pub retried_since: Option<WallMs>,
    /// The last key of a count in the order of keys. The fields above are then unused.
    pub counted: Option<Bytes>,
    /// The snapshot that such a count reads.
    pub resume: Option<Resume>,
}

impl Continuation {
    /// Parses a continuation of a walk through `range`. Returns `None` for any other text.
    #[must_use]
    pub fn parse(text: &str, range: &KeyRange) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (fields, sum) = bytes.split_last_chunk()?;
        if *sum != checksum(range, fields) {
            return None;
        }
        let (&format, mut rest) = fields.split_first()?;
        if format != FORMAT_OF_SHARDS {
            let resume = match format {
                FORMAT_OF_KEYS => None,
                FORMAT_OF_SNAPSHOT => Some(resume::take(&mut rest)?),
                _ => return None,
            };
            return Some(Self {
                counted: Some(Bytes::copy_from_slice(rest)),
                resume,
                ..Self::default()
            });
        }
        let shard = u16::try_from(take(&mut rest)?).ok()?;
        let retried_since = Some(take(&mut rest)?).filter(|ms| *ms > 0).map(WallMs);
        let groups = take(&mut rest)?;
        if shard >= SHARD_COUNT || groups > SHARD_COUNT.into() {
            return None;
        }
        let up_to = (0..groups).map(|_| take(&mut rest).map(LogIndex));
        let up_to = up_to.collect::<Option<_>>()?;
        let after = (!rest.is_empty()).then(|| Bytes::copy_from_slice(rest));
        Some(Self {
            position: Position::new(ShardId(shard), after),
            up_to,
            retried_since,
            counted: None,
            resume: None,
        })
    }

    /// Encodes it for a walk through `range`.
    #[must_use]
    pub fn format(&self, range: &KeyRange) -> String {
        let mut bytes = match (&self.counted, &self.resume) {
            (Some(key), Some(resume)) => {
                let mut bytes = vec![FORMAT_OF_SNAPSHOT];
                resume::put(&mut bytes, resume);
                bytes.extend_from_slice(key);
                bytes
            }
            (Some(key), None) => [&[FORMAT_OF_KEYS], &**key].concat(),
            (None, _) => self.fields_of_shards(),
        };
        bytes.extend(checksum(range, &bytes));
        URL_SAFE_NO_PAD.encode(bytes)
    }

    fn fields_of_shards(&self) -> Vec<u8> {
        let mut bytes = vec![FORMAT_OF_SHARDS];
        varint::put(&mut bytes, self.position.shard.0.into());
        varint::put(&mut bytes, self.retried_since.map_or(0, |since| since.0));
        varint::put(&mut bytes, self.up_to.len() as u64);
        for index in &self.up_to {
            varint::put(&mut bytes, index.0);
        }
        bytes.extend_from_slice(self.after());
        bytes
    }

    /// The idempotency key of the next step. It depends only on the deletion's `key` and the
    /// position, so a repeated step is recognised in whichever request it comes.
    #[must_use]
    pub fn step_key(&self, key: &[u8]) -> Bytes {
        let hash = hash(&[key, &self.position.shard.0.to_be_bytes(), self.after()]);
        format!("range.{:032x}", u128::from_be_bytes(hash)).into()
    }

    fn after(&self) -> &[u8] {
        self.position.after.as_deref().unwrap_or_default()
    }
}

fn checksum(range: &KeyRange, fields: &[u8]) -> [u8; 8] {
    let ends = [&range.bounds.from, &range.bounds.to];
    let [from, to] = ends.map(|end| end.as_deref().unwrap_or_default());
    hash(&[&range.prefix, from, to, fields])
}

/// The first `N` bytes of the SHA-256 of `parts`, each after its length.
pub(crate) fn hash<const N: usize>(parts: &[&[u8]]) -> [u8; N] {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(&(part.len() as u64).to_be_bytes());
        context.update(part);
    }
    let digest = context.finish();
    std::array::from_fn(|nth| digest.as_ref()[nth])
}

const FORMAT_OF_SHARDS: u8 = 1;
const FORMAT_OF_KEYS: u8 = 2;
const FORMAT_OF_SNAPSHOT: u8 = 3;
