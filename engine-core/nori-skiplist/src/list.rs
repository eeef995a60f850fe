//! The skip list and its read operations.
//!
//! **Invariant: a read that begins after an insert returned sees the inserted entry.**
//!
//! A search moves right on the highest level while the next node is before the target, then
//! continues one level below. Each link stores a hint: the first bytes of the key that it points
//! to. The hint decides most steps without reading the node.
#![expect(unsafe_code, reason = "positions outlive the borrow of the list")]

use alloc::vec::Vec;
use core::fmt;

use spin::Mutex;

use crate::hints::{Hints, shared_start};
use crate::iter::Iter;
use crate::sync::{AtomicU32, AtomicU64, Ordering};
use crate::tower::{Memory, Node, NodePtr, Rung, Target};
use crate::writer::{Writer, WriterState};

/// An ordered multi-version map: key ascending, then tag descending. Append-only.
///
/// Any number of threads may read while one thread inserts. Concurrent inserts are a bug in the
/// caller and cause a panic.
pub struct SkipList {
    pub(crate) seed: u64,
    hints: Hints,
    /// Distinguishes the positions of this list from positions of other lists.
    id: u64,
    /// The sentinel before the first node. It has [`HEIGHT_MAX`] levels and no entry.
    pub(crate) head: NodePtr,
    /// Number of entries.
    pub(crate) len: AtomicU32,
    /// Levels in use, at least 1.
    pub(crate) height: AtomicU32,
    pub(crate) bytes: AtomicU64,
    /// Locked while inserting; owns the memory.
    state: Mutex<WriterState>,
}

/// The position of an entry. It stays valid for the life of the list that returned it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position {
    node: NodePtr,
    list: u64,
}

/// One version of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Entry<'a> {
    /// The key.
    pub key: &'a [u8],
    /// Orders the versions of a key, the highest first.
    pub tag: u64,
    /// The value.
    pub value: &'a [u8],
}

impl SkipList {
    /// An empty list. The seed decides the nodes' heights: the same inserts under the same seed
    /// make the same list.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self::with_prefix(seed, b"")
    }

    /// An empty list that is optimised for keys that begin with `prefix`. Any key may be inserted:
    /// the prefix affects neither the order nor any result.
    #[must_use]
    pub fn with_prefix(seed: u64, prefix: &[u8]) -> Self {
        Self::with_hints(seed, Hints::after(prefix))
    }

    /// An empty list that is optimised for keys like those of this one: for their common prefix,
    /// and for a longer one that a quarter of them share. Any key may be inserted. Costs O(log n).
    #[must_use]
    pub fn successor(&self, seed: u64) -> Self {
        Self::with_hints(seed, Hints::like(self.common_prefix(), &self.sample()))
    }

    /// The keys of the level that has 64 to 128 of them on average, or all keys of a shorter list.
    fn sample(&self) -> Vec<&[u8]> {
        let level = (self.len() / 64).checked_ilog2().unwrap_or(0) as usize;
        let mut rung = self.top();
        while rung.level() > level {
            rung = rung.down();
        }
        let rungs = core::iter::successors(rung.right(), |rung| rung.right());
        rungs.map(|rung| rung.node().key()).collect()
    }

    fn with_hints(seed: u64, hints: Hints) -> Self {
        let mut memory = Memory::default();
        // SAFETY: the list keeps the memory, and every use of the head borrows the list.
        let head = unsafe { memory.node(b"", 0, b"", HEIGHT_MAX) };
        let head = head.into_head().as_node_ptr();
        Self {
            seed,
            hints,
            id: NEXT_LIST_ID.fetch_add(1, Ordering::Relaxed),
            head,
            len: AtomicU32::new(0),
            height: AtomicU32::new(1),
            bytes: AtomicU64::new(0),
            state: Mutex::new(WriterState::new(memory, head)),
        }
    }

    /// Acquires the exclusive right to insert, which lasts until the writer is dropped.
    ///
    /// # Panics
    /// When another [`Writer`] of the list exists.
    #[must_use]
    pub fn writer(&self) -> Writer<'_> {
        let state = self.state.try_lock().expect("two inserts at once");
        Writer::new(self, state)
    }

    /// Adds a version of `key`. For several inserts, [`writer`](Self::writer) is a little faster.
    ///
    /// # Panics
    /// When another insert is in progress, and in the same cases as [`Writer::insert`].
    pub fn insert(&self, key: &[u8], tag: u64, value: &[u8]) {
        self.writer().insert(key, tag, value);
    }

    /// The first entry at or after (`key`, `tag`): the newest version of `key` whose tag is at most
    /// `tag`, or else the newest version of the next key. Costs O(log n).
    #[must_use]
    pub fn lower_bound(&self, key: &[u8], tag: u64) -> Option<Position> {
        let (_, successor) = self.search(&self.target(key, tag));
        successor.map(|node| self.position(node))
    }

    /// The last entry before (`key`, `tag`). Costs O(log n).
    #[must_use]
    pub fn before(&self, key: &[u8], tag: u64) -> Option<Position> {
        self.not_head(self.search(&self.target(key, tag)).0)
    }

    /// The first entry.
    #[must_use]
    pub fn first(&self) -> Option<Position> {
        let first = self.head().bottom().next();
        first.map(|node| self.position(node))
    }

    /// The last entry. Costs O(log n).
    #[must_use]
    pub fn last(&self) -> Option<Position> {
        let mut rung = self.top();
        loop {
            while let Some(right) = rung.right() {
                rung = right;
            }
            if rung.level() == 0 {
                return self.not_head(rung.node());
            }
            rung = rung.down();
        }
    }

    /// The entry after `at`.
    ///
    /// # Panics
    /// When `at` comes from another list.
    #[must_use]
    pub fn next(&self, at: Position) -> Option<Position> {
        let next = self.node(at).bottom().next()?;
        #[cfg(all(target_arch = "x86_64", target_feature = "sse"))]
        next.prefetch_next();
        Some(self.position(next))
    }

    /// The entry before `at`. Costs a search.
    ///
    /// # Panics
    /// When `at` comes from another list.
    #[must_use]
    pub fn prev(&self, at: Position) -> Option<Position> {
        let node = self.node(at);
        self.before(node.key(), node.tag())
    }

    /// The entry at `at`.
    ///
    /// # Panics
    /// When `at` comes from another list.
    #[must_use]
    #[inline]
    pub fn entry(&self, at: Position) -> Entry<'_> {
        let node = self.node(at);
        Entry {
            key: node.key(),
            tag: node.tag(),
            value: node.value(),
        }
    }

    /// All entries, in order. The iterator sees a concurrently inserted entry if it is ahead of the
    /// iterator's position.
    #[must_use]
    pub fn iter(&self) -> Iter<'_> {
        Iter::new(self)
    }

    /// The longest prefix that all keys share. Costs O(log n).
    #[must_use]
    pub fn common_prefix(&self) -> &[u8] {
        let (Some(first), Some(last)) = (self.first(), self.last()) else {
            return b"";
        };
        shared_start(self.node(first).key(), self.node(last).key())
    }

    /// Entries, counting each version.
    #[must_use]
    pub fn len(&self) -> u32 {
        self.len.load(Ordering::Acquire)
    }

    /// Whether nothing was ever inserted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Size in bytes of all keys, values, tags and links on a 64-bit target. Other targets report
    /// the same number.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the last node before `target`, which may be the head, and the node that follows it.
    fn search(&self, target: &Target<'_>) -> (Node<'_>, Option<Node<'_>>) {
        let mut rung = self.top();
        let mut known = None;
        loop {
            rung = rung.advance(target, known);
            known = rung.next();
            if rung.level() == 0 {
                break;
            }
            rung = rung.down();
        }
        // A hint may be older than its link, so the search may have stopped too early.
        while let Some(next) = known.filter(|next| next.is_before(target)) {
            rung = next.bottom();
            known = rung.next();
        }
        (rung.node(), known)
    }

    pub(crate) fn target<'k>(&self, key: &'k [u8], tag: u64) -> Target<'k> {
        Target::new(key, tag, &self.hints)
    }

    pub(crate) fn top(&self) -> Rung<'_> {
        let height = self.height.load(Ordering::Acquire) as usize;
        // SAFETY: the head has `HEIGHT_MAX` levels, and the height of the list never exceeds that.
        unsafe { Rung::top(self.head(), height) }
    }

    pub(crate) fn head(&self) -> Node<'_> {
        // SAFETY: the head belongs to this list.
        unsafe { Node::from_node_ptr(self.head) }
    }

    #[inline]
    fn node(&self, at: Position) -> Node<'_> {
        assert_eq!(at.list, self.id, "a position of another list");
        // SAFETY: only this list creates positions with its id, and only from its own nodes.
        unsafe { Node::from_node_ptr(at.node) }
    }

    fn position(&self, node: Node<'_>) -> Position {
        let (node, list) = (node.as_node_ptr(), self.id);
        Position { node, list }
    }

    pub(crate) fn not_head(&self, node: Node<'_>) -> Option<Position> {
        (node != self.head()).then(|| self.position(node))
    }
}

impl fmt::Debug for SkipList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SkipList")
            .field("len", &self.len())
            .field("bytes", &self.bytes())
            .finish_non_exhaustive()
    }
}

/// Maximum height of a node. Half of the nodes reach the next level, so this is enough for a
/// million entries.
pub(crate) const HEIGHT_MAX: usize = 20;
/// The source of list ids. A 64-bit counter never wraps in practice.
static NEXT_LIST_ID: AtomicU64 = AtomicU64::new(0);

#[cfg(all(loom, test))]
mod loom_tests;
#[cfg(all(not(loom), test))]
mod tests;
