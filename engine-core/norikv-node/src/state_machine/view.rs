//! The state machine's read interface to a store.

use bytes::Bytes;
use norikv_types::GroupId;

use super::records::GroupRecord;
use crate::PortError;

/// An ordered map from stored keys to stored values, at one point in time.
pub(crate) trait StateView {
    /// Iterates over a range.
    type Cursor: Cursor;

    /// The value of `key`.
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, PortError>;

    /// The keys at or above `from` and below `to`, ascending. Does nothing before its first step.
    fn range(&self, from: Bytes, to: Bytes) -> Self::Cursor;

    /// The state of `group`. Its stored record may be older.
    fn group(&self, group: GroupId) -> Result<GroupState, PortError>;
}

/// What describes a group in a view.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct GroupState {
    pub(crate) record: GroupRecord,
    /// Whether the [index](super::index) has exactly the group's keys.
    pub(crate) is_indexed: bool,
}

/// A cursor over a range of a [`StateView`].
pub(crate) trait Cursor {
    /// The next key and value; `None` after the last.
    fn next(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError>;

    /// Like [`next`](Self::next), from the end of the range. A cursor goes in one direction only.
    fn prev(&mut self) -> Result<Option<(Bytes, Bytes)>, PortError>;

    /// After [`next`](Self::next) has returned `None`: a key after the range, with no stored key
    /// between them; `None` if no stored key follows the range.
    fn key_after_range(&self) -> Option<Bytes>;
}
