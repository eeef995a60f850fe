//! The layout of a node: a tower of links, one per level, and the location of its entry.
//!
//! **Invariants.**
//! 1. A reader obtains a pointer to a node only by loading it from a link. The pointer is stored in
//!    the link after the node is complete. The store uses release and the load uses acquire
//!    ordering, so the reader sees the whole node.
//! 2. A link on level `n` points only to nodes whose height is greater than `n`.
//! 3. A node, its links and its entry are allocated in the list's arenas, so they live until the
//!    list is dropped.
//! 4. A link's pointer is stored before its hint, and only ever changes to a nearer node. A reader
//!    that loads the hint first therefore finds either the hint's node or an earlier node.
#![expect(
    unsafe_code,
    reason = "nodes of many heights, shared while they are linked"
)]

use core::alloc::Layout;
use core::cmp;
use core::marker::PhantomData;
use core::ptr::{self, NonNull};

use crate::arena::Arena;
use crate::hints::Hints;
use crate::sync::{AtomicPtr, AtomicUsize, Ordering, Written};

/// The header of a node. The node's links follow it in the same allocation.
#[derive(Debug)]
#[repr(transparent)]
struct Header(Written<EntryLocation>);

/// The location of a node's entry.
#[derive(Debug)]
#[repr(C)]
struct EntryLocation {
    /// Points to the tag (`u64`), which is followed by the key and the value.
    entry: NonNull<u8>,
    key_len: u32,
    value_len: u32,
}

/// A link to the right.
#[derive(Debug)]
#[repr(C)]
#[cfg_attr(target_pointer_width = "64", repr(align(16)))]
struct Link {
    /// The hint of the node that `next` points to, or of a later node.
    hint: AtomicUsize,
    next: AtomicPtr<Header>,
}

/// A complete node, or the head, of a list that lives as long as `'a`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Node<'a> {
    header: NonNull<Header>,
    list: PhantomData<&'a Header>,
}

/// A node on one of its levels.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rung<'a> {
    node: Node<'a>,
    /// Less than the node's height.
    level: usize,
}

/// A node that is not linked yet.
#[derive(Debug)]
pub(crate) struct NewNode<'a> {
    node: Node<'a>,
    height: usize,
}

/// The two arenas of a list. Links are kept apart from entries because most search steps read only
/// links.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    towers: Arena,
    entries: Arena,
}

/// The key and tag to search for, with the key's hint.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Target<'k> {
    hint: usize,
    pub(crate) key: &'k [u8],
    pub(crate) tag: u64,
}

/// A node pointer that does not borrow its list. Dereferencing it is unsafe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NodePtr(NonNull<Header>);

// SAFETY: this is only an address. The unsafe functions that dereference it require the list to be
// alive.
unsafe impl Send for NodePtr {}
// SAFETY: as above.
unsafe impl Sync for NodePtr {}

impl Memory {
    /// Makes a node of `height` levels that is not linked yet.
    ///
    /// # Safety
    /// The returned node, and every copy of it, may be used only while this memory is alive.
    ///
    /// # Panics
    /// When the key or the value has 4 GiB or more.
    pub(crate) unsafe fn node<'a>(
        &mut self,
        key: &[u8],
        tag: u64,
        value: &[u8],
        height: usize,
    ) -> NewNode<'a> {
        let layout = Layout::array::<u8>(TAG_BYTES + key.len() + value.len());
        let layout = layout.and_then(|bytes| bytes.align_to(align_of::<u64>()));
        let entry = self.entries.piece(layout.expect("an entry fits in memory"));
        // SAFETY: the piece has room for the tag, the key and the value. It is not used elsewhere,
        // and is aligned for the tag. It does not overlap `key` or `value`, which are borrowed.
        unsafe {
            entry.cast::<u64>().write(tag);
            let at = entry.add(TAG_BYTES);
            ptr::copy_nonoverlapping(key.as_ptr(), at.as_ptr(), key.len());
            let at = at.add(key.len());
            ptr::copy_nonoverlapping(value.as_ptr(), at.as_ptr(), value.len());
        }
        let links = Layout::array::<Link>(height).expect("a tower fits in memory");
        let layout = Layout::new::<Header>().extend(links);
        let (layout, first_link) = layout.expect("a tower fits in memory");
        assert_eq!(first_link, LINKS_AT);
        let header = self.towers.piece(layout).cast::<Header>();
        let len = |bytes: &[u8]| u32::try_from(bytes.len()).expect("less than 4 GiB");
        let (key_len, value_len) = (len(key), len(value));
        // SAFETY: the piece has room for a header and for `height` links at the offsets that
        // `link_at` computes. It is not used elsewhere.
        unsafe {
            header.write(Header(Written::new(EntryLocation {
                entry,
                key_len,
                value_len,
            })));
            for level in 0..height {
                link_at(header, level).write(Link {
                    hint: AtomicUsize::new(HINT_OF_END),
                    next: AtomicPtr::new(ptr::null_mut()),
                });
            }
        }
        let list = PhantomData;
        NewNode {
            node: Node { header, list },
            height,
        }
    }
}

impl<'a> NewNode<'a> {
    /// Links the node after `before[level]` on each of its levels, and stores the node in those
    /// elements of `before`.
    ///
    /// # Safety
    /// Each `before[level]` must be a node of the same list with a height greater than `level`. The
    /// new node must sort between that node and its successor on that level. No other thread may
    /// link nodes into this list concurrently.
    pub(crate) unsafe fn publish(self, hint: usize, before: &mut [NodePtr]) {
        let before = &mut before[..self.height];
        for (level, left) in before.iter().enumerate() {
            // SAFETY: both nodes are alive and have a link on `level`.
            let (from, own) = unsafe {
                let own = link_at(self.node.header, level).as_ref();
                (link_at(left.0, level).as_ref(), own)
            };
            // Only this thread stores, so the loads see the newest values.
            let next = from.next.load(Ordering::Relaxed);
            own.next.store(next, Ordering::Relaxed);
            let hint = from.hint.load(Ordering::Relaxed);
            own.hint.store(hint, Ordering::Relaxed);
        }
        for (level, left) in before.iter_mut().enumerate() {
            // SAFETY: as above.
            let from = unsafe { link_at(left.0, level).as_ref() };
            from.next
                .store(self.node.header.as_ptr(), Ordering::Release);
            from.hint.store(hint, Ordering::Release);
            *left = self.node.as_node_ptr();
        }
    }

    /// Turns the node into the head of a list. The head has no entry, and no link points to it.
    pub(crate) const fn into_head(self) -> Node<'a> {
        self.node
    }
}

impl<'a> Node<'a> {
    /// Starts to load the next entry and the tower after it. Entries lie in the order of their
    /// writes, so each step of a walk would otherwise wait for two cache misses.
    #[cfg(all(target_arch = "x86_64", target_feature = "sse"))]
    #[inline]
    pub(crate) fn prefetch_next(self) {
        use core::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};

        let Some(next) = self.bottom().next() else {
            return;
        };
        let tower = next
            .bottom()
            .next()
            .unwrap_or(next)
            .header
            .as_ptr()
            .cast_const()
            .cast();
        let entry = next.key().as_ptr().wrapping_sub(TAG_BYTES);
        for address in [tower, entry, entry.wrapping_add(64)] {
            // SAFETY: the target has SSE, and a prefetch accepts any address.
            unsafe { _mm_prefetch::<_MM_HINT_T0>(address.cast()) };
        }
    }

    /// Drops the borrow of the list. [`from_node_ptr`](Self::from_node_ptr) restores it.
    pub(crate) const fn as_node_ptr(self) -> NodePtr {
        NodePtr(self.header)
    }

    /// Restores a node from a [`NodePtr`].
    ///
    /// # Safety
    /// `node_ptr` must come from a list that lives as long as `'a`.
    pub(crate) const unsafe fn from_node_ptr(node_ptr: NodePtr) -> Self {
        let list = PhantomData;
        Self {
            header: node_ptr.0,
            list,
        }
    }

    /// Its rung on level 0: every node has one.
    pub(crate) const fn bottom(self) -> Rung<'a> {
        Rung {
            node: self,
            level: 0,
        }
    }

    pub(crate) fn tag(self) -> u64 {
        // SAFETY: a complete node's entry begins with its tag, aligned.
        unsafe { self.location().entry.cast::<u64>().read() }
    }

    pub(crate) fn key(self) -> &'a [u8] {
        let location = self.location();
        // SAFETY: the tag is followed by `key_len` bytes, which never change.
        unsafe {
            let key = location.entry.add(TAG_BYTES);
            core::slice::from_raw_parts(key.as_ptr(), location.key_len as usize)
        }
    }

    pub(crate) fn value(self) -> &'a [u8] {
        let location = self.location();
        // SAFETY: the key is followed by `value_len` bytes, which never change.
        unsafe {
            let value = location.entry.add(TAG_BYTES + location.key_len as usize);
            core::slice::from_raw_parts(value.as_ptr(), location.value_len as usize)
        }
    }

    /// Compares the node with `target` in list order.
    pub(crate) fn cmp(self, target: &Target<'_>) -> cmp::Ordering {
        let by_key = self.key().cmp(target.key);
        by_key.then_with(|| target.tag.cmp(&self.tag()))
    }

    pub(crate) fn is_before(self, target: &Target<'_>) -> bool {
        self.cmp(target).is_lt()
    }

    fn location(self) -> &'a EntryLocation {
        // SAFETY: a `Node` is a complete node; its header never changes and lives as long as `'a`.
        let header: &'a Header = unsafe { self.header.as_ref() };
        header.0.get()
    }
}

impl PartialEq for Node<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.header == other.header
    }
}

impl<'a> Rung<'a> {
    /// The top rung of the head, whose height is `height`.
    ///
    /// # Safety
    /// `head` must have at least `height` levels.
    pub(crate) unsafe fn top(head: Node<'a>, height: usize) -> Self {
        assert!(height > 0);
        let level = height - 1;
        Self { node: head, level }
    }

    /// The node it belongs to.
    pub(crate) const fn node(self) -> Node<'a> {
        self.node
    }

    pub(crate) const fn level(self) -> usize {
        self.level
    }

    /// The node on the right.
    #[inline]
    pub(crate) fn next(self) -> Option<Node<'a>> {
        self.right().map(|right| right.node)
    }

    /// The rung on the right.
    #[inline]
    pub(crate) fn right(self) -> Option<Self> {
        let header = NonNull::new(self.link().next.load(Ordering::Acquire))?;
        let list = PhantomData;
        let node = Node { header, list };
        Some(Self { node, ..self })
    }

    /// The rung below.
    ///
    /// # Panics
    /// On level 0.
    #[inline]
    pub(crate) const fn down(self) -> Self {
        let level = self.level.checked_sub(1).expect("there is a level below");
        Self { level, ..self }
    }

    /// Moves right to the last rung on this level that is before `target` according to the hints. A
    /// node that is linked concurrently may be missed. `known` is a node that the caller already
    /// knows not to be before `target`.
    #[inline]
    pub(crate) fn advance(mut self, target: &Target<'_>, known: Option<Node<'a>>) -> Self {
        loop {
            // Load the hint before the pointer, so that the pointer's node is not after the hint's
            // node.
            let hint = self.link().hint.load(Ordering::Acquire);
            if hint > target.hint {
                return self;
            }
            let Some(right) = self.right() else {
                return self;
            };
            if hint == target.hint && (Some(right.node) == known || !right.node.is_before(target)) {
                return self;
            }
            self = right;
        }
    }

    /// Whether the node on the right is at or after `target`, or there is no such node.
    pub(crate) fn ends_at(self, target: &Target<'_>) -> bool {
        let hint = self.link().hint.load(Ordering::Acquire);
        hint > target.hint
            || hint == target.hint && self.next().is_none_or(|right| !right.is_before(target))
    }

    /// Whether the node on the right may be equal to `target`.
    pub(crate) fn may_match(self, target: &Target<'_>) -> bool {
        self.link().hint.load(Ordering::Acquire) == target.hint
    }

    #[inline]
    fn link(self) -> &'a Link {
        // SAFETY: the node is higher than `level`, and was initialised with its links; they hold
        // atomics only, so a shared reference stays valid while the writer stores.
        unsafe { link_at(self.node.header, self.level).as_ref() }
    }
}

impl<'k> Target<'k> {
    pub(crate) fn new(key: &'k [u8], tag: u64, hints: &Hints) -> Self {
        let hint = hints.of(key);
        Self { hint, key, tag }
    }

    pub(crate) const fn hint(&self) -> usize {
        self.hint
    }
}

/// The address of the node's link on `level`.
///
/// # Safety
/// The node's height must be greater than `level`.
#[inline]
const unsafe fn link_at(header: NonNull<Header>, level: usize) -> NonNull<Link> {
    // SAFETY: the links are in the node's allocation and start at offset `LINKS_AT`.
    unsafe { header.byte_add(LINKS_AT).cast::<Link>().add(level) }
}

const TAG_BYTES: usize = size_of::<u64>();
const LINKS_AT: usize = size_of::<Header>().next_multiple_of(align_of::<Link>());
/// The hint of a link without a successor. No key has a greater hint.
const HINT_OF_END: usize = usize::MAX;
