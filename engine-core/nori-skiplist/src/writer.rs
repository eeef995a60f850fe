//! Inserting.
//!
//! **Invariant: `before` holds the predecessors of one position in the list, one for each level.**
//! That position is directly after the last inserted entry. The next entry often belongs there, in
//! which case no search is needed.
#![expect(
    unsafe_code,
    reason = "nodes are linked into the list that they were made for"
)]

use core::fmt;

use spin::MutexGuard;

use crate::list::{HEIGHT_MAX, Position, SkipList};
use crate::sync::Ordering;
use crate::tower::{Memory, Node, NodePtr, Rung, Target};

/// The right to insert into a list; at most one exists at a time.
pub struct Writer<'a> {
    list: &'a SkipList,
    state: MutexGuard<'a, WriterState>,
}

/// State that only the writer accesses.
pub(crate) struct WriterState {
    memory: Memory,
    /// The hint of the node at `before[0]`, or a greater one.
    last_hint: usize,
    before: [NodePtr; HEIGHT_MAX],
}

impl<'a> Writer<'a> {
    pub(crate) const fn new(list: &'a SkipList, state: MutexGuard<'a, WriterState>) -> Self {
        Self { list, state }
    }

    /// Adds a version of `key`; both slices are copied. Costs O(log n), or less if the entry
    /// belongs directly after the last inserted one.
    ///
    /// # Panics
    /// When (key, tag) is already in the list, when the list has 2³² − 1 entries, or when the key
    /// or the value is 4 GiB or longer.
    pub fn insert(&mut self, key: &[u8], tag: u64, value: &[u8]) {
        let list = self.list;
        let target = list.target(key, tag);
        self.find_predecessors(&target);
        let predecessor = self.predecessor();
        let candidate = predecessor
            .next()
            .filter(|_| predecessor.may_match(&target));
        assert!(
            candidate.is_none_or(|node| node.cmp(&target).is_ne()),
            "a version is inserted once"
        );
        let index = list.len.load(Ordering::Relaxed);
        assert!(index < u32::MAX, "the list is full");
        let height = height_of(list.seed, index);
        let state = &mut *self.state;
        // SAFETY: the list owns the memory, and every use of a node borrows the list.
        let new = unsafe { state.memory.node(key, tag, value, height) };
        // SAFETY: `find_predecessors` found the predecessors in this list on every level in use. On
        // all higher levels, the predecessor is the head. No other thread writes.
        unsafe { new.publish(target.hint(), &mut state.before) };
        state.last_hint = target.hint();

        // Only the writer stores these.
        if height > list.height.load(Ordering::Relaxed) as usize {
            list.height.store(narrow(height), Ordering::Release);
        }
        let bytes = list.bytes.load(Ordering::Relaxed) + bytes_of(key, value, height);
        list.bytes.store(bytes, Ordering::Relaxed);
        list.len.store(index + 1, Ordering::Release);
    }

    /// The position of the entry that the last [`insert`](Self::insert) added.
    #[must_use]
    pub fn inserted(&self) -> Option<Position> {
        self.list.not_head(self.predecessor().node())
    }

    /// Finds the predecessors of `target` and stores them in `before`.
    fn find_predecessors(&mut self, target: &Target<'_>) {
        let predecessor = self.predecessor();
        let is_after_last =
            self.state.last_hint < target.hint() || predecessor.node().is_before(target);
        if is_after_last && predecessor.ends_at(target) {
            return;
        }
        // Reset the hint: if this insert panics, `before[0]` may no longer be the hint's node.
        self.state.last_hint = usize::MAX;
        let mut rung = self.list.top();
        let mut known = None;
        loop {
            rung = rung.advance(target, known);
            known = rung.next();
            self.state.before[rung.level()] = rung.node().as_node_ptr();
            if rung.level() == 0 {
                return;
            }
            rung = rung.down();
        }
    }

    /// The level-0 rung of the predecessor, `before[0]`.
    fn predecessor(&self) -> Rung<'a> {
        // SAFETY: `before` holds nodes of this list, which lives as long as `'a`.
        unsafe { Node::from_node_ptr(self.state.before[0]) }.bottom()
    }
}

impl WriterState {
    pub(crate) const fn new(memory: Memory, head: NodePtr) -> Self {
        Self {
            memory,
            last_hint: 0,
            before: [head; HEIGHT_MAX],
        }
    }
}

impl fmt::Debug for Writer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Writer")
            .field("list", self.list)
            .finish_non_exhaustive()
    }
}

/// The height of a node: 1 with probability 1/2, 2 with 1/4 and so on; depends only on the seed and
/// the entry's number.
pub(crate) fn height_of(seed: u64, index: u32) -> usize {
    // SplitMix64's output function.
    let number = u64::from(index) + 1;
    let mut mixed = seed.wrapping_add(number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^= mixed >> 31;
    (1 + mixed.trailing_zeros() as usize).min(HEIGHT_MAX)
}

/// The number of bytes that an entry occupies in the arenas on a 64-bit target.
pub(crate) fn bytes_of(key: &[u8], value: &[u8], height: usize) -> u64 {
    let entry = (8 + key.len() as u64 + value.len() as u64).next_multiple_of(8);
    entry + 16 + 16 * height as u64
}

#[expect(clippy::cast_possible_truncation, reason = "at most HEIGHT_MAX")]
const fn narrow(height: usize) -> u32 {
    height as u32
}
