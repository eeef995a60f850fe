//! The names of a device's objects, and the commits that make them durable.
//!
//! **Invariant: the device holds the table of the last commit**, and its blocks are not given to
//! other objects.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use super::allocator::FreeMap;
use super::map::Map;
use super::object::ExtentObject;
use super::table::{HEAD_LEN, Layout, Table};
use crate::sync::{AtomicBool, AtomicU64, Mutex, Ordering, RwLock};
use crate::{
    BlockDevice, BlockObject, BlockStore, Geometry, IoError, IoErrorKind, IoOp, ObjectId, Owner,
};

/// A store on a raw device. Its bytes are described in `docs/formats/extent-store.md`.
///
/// A failed flush of the device poisons the whole store: every later append, sync and change of a
/// name fails with `SyncFailed`. Open the store again to see what the device holds.
///
/// ```
/// use std::sync::Arc;
/// use nori_env::{BlockStore, ExtentStore, MemDevice, ObjectId};
///
/// let device = MemDevice::new(2_048);
/// let store = ExtentStore::open_or_format(Arc::new(device.clone()))?;
/// let object = store.create(ObjectId::table(1), None)?;
/// object.append(0, &[b"kept"])?;
/// object.sync()?;
/// drop((object, store));
///
/// let store = ExtentStore::open(Arc::new(device))?;
/// let mut bytes = [0; 4];
/// store.open(ObjectId::table(1))?.read_at(0, &mut bytes)?;
/// assert_eq!(&bytes, b"kept");
/// # Ok::<(), nori_env::IoError>(())
/// ```
#[derive(Debug)]
pub struct ExtentStore {
    disk: Arc<Disk>,
}

/// The device and its table; open objects keep them alive.
#[derive(Debug)]
pub(super) struct Disk {
    pub(super) device: Arc<dyn BlockDevice>,
    pub(super) layout: Layout,
    state: Mutex<State>,
    /// Held while a table is written: one at a time.
    committing: Mutex<()>,
    /// The newest durable change of a name.
    committed: AtomicU64,
    poisoned: AtomicBool,
}

#[derive(Debug)]
struct State {
    owner: Option<Owner>,
    names: BTreeMap<ObjectId, Arc<Node>>,
    /// Objects without a name. Their blocks are free once a table without them is durable and they
    /// are no longer open.
    unlinked: Vec<Arc<Node>>,
    free: FreeMap,
    /// Extents of all objects, including those without a name.
    extents: u64,
    generation: u64,
    /// Counts changes of names.
    changes: u64,
    next_serial: u64,
}

/// An object; shared by its names and its open handles.
#[derive(Debug)]
pub(super) struct Node {
    serial: u64,
    pub(super) map: RwLock<Map>,
    /// The number of the change that gave the object its newest name.
    name_change: AtomicU64,
}

impl ExtentStore {
    /// Formats `device` as an empty store. Its previous content is lost.
    ///
    /// # Errors
    /// `NoSpace` when the device is too small for a table; any error of the device.
    pub fn format(device: Arc<dyn BlockDevice>) -> Result<Self, IoError> {
        let layout = Layout::new(device.geometry().unit, device.blocks());
        let Some(data) = layout.data() else {
            return Err(IoError::store(IoErrorKind::NoSpace, IoOp::Create));
        };
        let mut free = FreeMap::default();
        free.release(data);
        // Slot B marks a finished format: until then it is zero.
        if !matches!(read_slot(&*device, Some(layout))?, Slot::Zero) {
            let head = vec![0; HEAD_LEN.next_multiple_of(layout.unit as usize)];
            device.write(layout.slot(1), &head)?;
            device.flush()?;
        }
        let slot = Table::default().encode(&layout);
        for number in 0..2 {
            device.write(layout.slot(number), &slot)?;
            device.flush()?;
        }
        Ok(Self::with(device, layout, Table::default(), free))
    }

    /// Opens the store on `device`, as it was at its last commit.
    ///
    /// # Errors
    /// `NotFound` when no format of the device was ever finished; `Media` when one was, and no copy
    /// of its table verifies. Nothing is written then.
    pub fn open(device: Arc<dyn BlockDevice>) -> Result<Self, IoError> {
        let mut slots = [read_slot(&*device, None)?, Slot::Bad];
        let known = slots[0].layout();
        slots[1] = read_slot(
            &*device,
            Some(known.unwrap_or_else(|| Layout::new(device.geometry().unit, device.blocks()))),
        )?;
        let [first, second] = slots;
        // A readable slot may not be durable: after a failed flush only a cache may hold it. So the
        // slots are written again. Slot A may be the only copy of acknowledged changes: rewrite it
        // only if slot B holds an older table and the device has power-safe overwrite.
        let psow = device.geometry().psow;
        let (layout, table, free, from) = match (first, second) {
            (Slot::Good(layout, a, free), second) => {
                let older = matches!(second, Slot::Good(_, b, _) if b.generation != a.generation);
                (layout, a, free, if older && psow { 0 } else { 1 })
            }
            (Slot::Bad | Slot::Zero, Slot::Good(layout, b, free)) => (layout, b, free, 0),
            (Slot::Bad | Slot::Zero, Slot::Zero) => {
                return Err(IoError::store(IoErrorKind::NotFound, IoOp::Open));
            }
            (Slot::Bad | Slot::Zero, Slot::Bad) => {
                return Err(IoError::store(IoErrorKind::Media, IoOp::Open));
            }
        };
        let slot = table.encode(&layout);
        for number in from..2 {
            device.write(layout.slot(number), &slot)?;
            device.flush()?;
        }
        Ok(Self::with(device, layout, table, free))
    }

    /// As [`open`](Self::open), but formats the device if it was never completely formatted.
    ///
    /// # Errors
    /// As [`open`](Self::open) and [`format`](Self::format), but not `NotFound`.
    pub fn open_or_format(device: Arc<dyn BlockDevice>) -> Result<Self, IoError> {
        match Self::open(Arc::clone(&device)) {
            Err(error) if error.kind == IoErrorKind::NotFound => Self::format(device),
            opened => opened,
        }
    }

    /// Bytes that belong to no object.
    #[must_use]
    pub fn free_bytes(&self) -> u64 {
        self.disk.state.lock().free.blocks() * u64::from(self.disk.layout.unit)
    }

    fn with(device: Arc<dyn BlockDevice>, layout: Layout, table: Table, free: FreeMap) -> Self {
        let objects: Vec<Arc<Node>> = (table.objects.into_iter().zip(0..))
            .map(|(map, serial)| Arc::new(Node::new(serial, map, 0)))
            .collect();
        let node = |object: u32| Arc::clone(&objects[object as usize]);
        let names = table.names.into_iter();
        let names = names.map(|(id, object)| (id, node(object))).collect();
        Self {
            disk: Arc::new(Disk {
                device,
                layout,
                state: Mutex::new(State {
                    owner: None,
                    names,
                    unlinked: Vec::new(),
                    free,
                    extents: (objects.iter())
                        .map(|node| node.map.read().extents().len() as u64)
                        .sum(),
                    generation: table.generation,
                    changes: 0,
                    next_serial: objects.len() as u64,
                }),
                committing: Mutex::new(()),
                committed: AtomicU64::new(0),
                poisoned: AtomicBool::new(false),
            }),
        }
    }

    fn object(&self, id: ObjectId, node: &Arc<Node>, end: u64) -> Arc<dyn BlockObject> {
        Arc::new(ExtentObject::new(
            Arc::clone(&self.disk),
            id,
            Arc::clone(node),
            end,
        ))
    }
}

impl BlockStore for ExtentStore {
    fn geometry(&self) -> Geometry {
        let data = self.disk.layout.data();
        Geometry {
            capacity: data.map(|data| data.blocks * u64::from(self.disk.layout.unit)),
            ..self.disk.device.geometry()
        }
    }

    fn available_bytes(&self) -> Option<u64> {
        // An append that needs the blocks of a deleted object frees them.
        let deleted: Vec<Arc<Node>> = {
            let state = self.disk.state.lock();
            let unlinked = state.unlinked.iter();
            let unused = unlinked.filter(|node| Arc::strong_count(node) == 1);
            unused.cloned().collect()
        };
        let blocks: u64 = deleted.iter().map(|node| node.map.read().blocks()).sum();
        Some(self.free_bytes() + blocks * u64::from(self.disk.layout.unit))
    }

    fn acquire(&self, owner: Owner) -> Result<(), IoError> {
        let mut state = self.disk.state.lock();
        if state.owner.is_some_and(|holder| holder != owner) {
            return Err(IoError::store(IoErrorKind::Fenced, IoOp::Acquire));
        }
        state.owner = Some(owner);
        Ok(())
    }

    fn unlock(&self, owner: Owner) {
        let mut state = self.disk.state.lock();
        state.owner.take_if(|holder| *holder == owner);
    }

    fn list(&self) -> Result<Vec<ObjectId>, IoError> {
        Ok(self.disk.state.lock().names.keys().copied().collect())
    }

    fn create(&self, id: ObjectId, reserve: Option<u64>) -> Result<Arc<dyn BlockObject>, IoError> {
        let failed = |kind| id.error(kind, IoOp::Create, 0);
        let disk = &self.disk;
        disk.check_usable().map_err(failed)?;
        let node = {
            let mut state = disk.state.lock();
            if state.names.contains_key(&id) {
                return Err(failed(IoErrorKind::Exists));
            }
            let map = Map::new(0, reserve.is_some());
            state.next_serial += 1;
            Arc::new(Node::new(state.next_serial, map, 0))
        };
        let object = ExtentObject::new(Arc::clone(disk), id, Arc::clone(&node), 0);
        let preallocate = reserve.map_or(Ok(()), |bytes| object.preallocate(bytes));
        let mut state = disk.state.lock();
        let named = preallocate.and_then(|()| {
            if state.names.contains_key(&id) {
                Err(failed(IoErrorKind::Exists))
            } else if state.fits(&disk.layout, 1, 0) {
                Ok(())
            } else {
                Err(failed(IoErrorKind::NoSpace))
            }
        });
        if let Err(error) = named {
            state.release_all(&node);
            return Err(IoError {
                op: IoOp::Create,
                ..error
            });
        }
        let name_change = state.change();
        node.name_change.store(name_change, Ordering::Release);
        state.names.insert(id, node);
        Ok(Arc::new(object))
    }

    fn open(&self, id: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let state = self.disk.state.lock();
        let node = state.names.get(&id);
        let node = node.ok_or_else(|| id.error(IoErrorKind::NotFound, IoOp::Open, 0))?;
        let end = node.map.read().len;
        Ok(self.object(id, node, end))
    }

    fn recycle(&self, old: ObjectId, new: ObjectId) -> Result<Arc<dyn BlockObject>, IoError> {
        let failed = |kind| old.error(kind, IoOp::Recycle, 0);
        self.disk.check_usable().map_err(failed)?;
        let mut state = self.disk.state.lock();
        if state.names.contains_key(&new) {
            return Err(new.error(IoErrorKind::Exists, IoOp::Recycle, 0));
        }
        let node = state.names.get(&old).cloned();
        let node = node.ok_or_else(|| failed(IoErrorKind::NotFound))?;
        if !self.geometry().recycle || state.link_count(&node) > 1 {
            return Err(failed(IoErrorKind::Unsupported));
        }
        state.names.remove(&old);
        state.names.insert(new, Arc::clone(&node));
        node.map.write().fixed = true;
        let name_change = state.change();
        node.name_change.store(name_change, Ordering::Release);
        Ok(self.object(new, &node, 0))
    }

    fn delete(&self, id: ObjectId) -> Result<(), IoError> {
        let failed = |kind| id.error(kind, IoOp::Delete, 0);
        self.disk.check_usable().map_err(failed)?;
        let mut state = self.disk.state.lock();
        let node = state.names.remove(&id);
        let node = node.ok_or_else(|| failed(IoErrorKind::NotFound))?;
        if state.link_count(&node) == 0 {
            state.unlinked.push(node);
        }
        state.change();
        Ok(())
    }

    fn link(&self, from: ObjectId, to: ObjectId) -> Result<(), IoError> {
        let failed = |kind| from.error(kind, IoOp::Link, 0);
        self.disk.check_usable().map_err(failed)?;
        let mut state = self.disk.state.lock();
        let node = state.names.get(&from).cloned();
        let node = node.ok_or_else(|| failed(IoErrorKind::NotFound))?;
        if state.names.contains_key(&to) {
            return Err(to.error(IoErrorKind::Exists, IoOp::Link, 0));
        }
        if !state.fits(&self.disk.layout, 1, 0) {
            return Err(failed(IoErrorKind::NoSpace));
        }
        let name_change = state.change();
        node.name_change.store(name_change, Ordering::Release);
        state.names.insert(to, node);
        Ok(())
    }

    fn barrier(&self) -> Result<(), IoError> {
        let changes = self.disk.state.lock().changes;
        if self.disk.committed.load(Ordering::Acquire) >= changes {
            return Ok(());
        }
        let failed = |kind| IoError::store(kind, IoOp::Barrier);
        self.disk.commit(None).map_err(failed)
    }
}

impl Disk {
    pub(super) fn check_usable(&self) -> Result<(), IoErrorKind> {
        if self.poisoned.load(Ordering::Acquire) {
            Err(IoErrorKind::SyncFailed)
        } else {
            Ok(())
        }
    }

    /// Makes what was written to the device durable.
    pub(super) fn flush(&self) -> Result<(), IoErrorKind> {
        self.check_usable()?;
        self.device.flush().map_err(|_why| {
            self.poisoned.store(true, Ordering::Release);
            IoErrorKind::SyncFailed
        })
    }

    /// Whether the newest name of `node` is durable.
    pub(super) fn is_name_durable(&self, node: &Node) -> bool {
        node.name_change.load(Ordering::Acquire) <= self.committed.load(Ordering::Acquire)
    }

    /// Makes the names, and the length of `syncing`, durable.
    pub(super) fn commit(&self, syncing: Option<&Node>) -> Result<(), IoErrorKind> {
        let _one = self.committing.lock();
        self.check_usable()?;
        let (table, changes, synced, unlinked) = {
            let mut state = self.state.lock();
            let synced = syncing.map(|node| {
                let mut map = node.map.write();
                let len = map.len;
                core::mem::replace(&mut map.synced, len)
            });
            state.generation += 1;
            let table = state.table(&self.layout);
            (
                table,
                state.changes,
                synced,
                core::mem::take(&mut state.unlinked),
            )
        };
        let slot = table.encode(&self.layout);
        let write = |number| {
            let written = self.device.write(self.layout.slot(number), &slot);
            written.map_err(|_why| {
                // The content of a torn slot is unknown; the other slot is valid.
                self.poisoned.store(true, Ordering::Release);
                IoErrorKind::SyncFailed
            })
        };
        let done = self
            .flush()
            .and_then(|()| write(0))
            .and_then(|()| self.flush());
        if let Err(kind) = done {
            if let (Some(node), Some(synced)) = (syncing, synced) {
                node.map.write().synced = synced;
            }
            self.state.lock().unlinked.extend(unlinked);
            return Err(kind);
        }
        self.committed.store(changes, Ordering::Release);
        write(1)?;
        self.free(unlinked)
    }

    /// Frees the blocks of `unlinked` objects that are no longer open. No durable table refers to
    /// them.
    fn free(&self, unlinked: Vec<Arc<Node>>) -> Result<(), IoErrorKind> {
        let (unused, still_open): (Vec<_>, Vec<_>) =
            (unlinked.into_iter()).partition(|node| Arc::strong_count(node) == 1);
        self.state.lock().unlinked.extend(still_open);
        if unused.is_empty() {
            return Ok(());
        }
        // Until slot B is durable too, damage to slot A would bring the objects back.
        self.flush()?;
        for node in &unused {
            for extent in node.map.read().extents() {
                self.device.discard(extent.start, extent.blocks);
            }
        }
        let mut state = self.state.lock();
        for node in unused {
            state.release_all(&node);
        }
        Ok(())
    }

    /// Grows `node` until its blocks hold `bytes` in total.
    pub(super) fn ensure_capacity(&self, node: &Node, bytes: u64) -> Result<(), IoErrorKind> {
        let need = self.layout.blocks_of(bytes);
        if node.map.read().blocks() >= need {
            return Ok(());
        }
        if self.state.lock().grow(&self.layout, node, need) {
            return Ok(());
        }
        // A commit may free the blocks of deleted objects.
        self.commit(None)?;
        if self.state.lock().grow(&self.layout, node, need) {
            Ok(())
        } else {
            Err(IoErrorKind::NoSpace)
        }
    }
}

impl State {
    fn change(&mut self) -> u64 {
        self.changes += 1;
        self.changes
    }

    fn link_count(&self, node: &Arc<Node>) -> usize {
        let same = |other: &&Arc<Node>| Arc::ptr_eq(other, node);
        self.names.values().filter(same).count()
    }

    /// Grows `node` to `need` blocks in total. Returns false and changes nothing if there is no
    /// room.
    fn grow(&mut self, layout: &Layout, node: &Node, need: u64) -> bool {
        let mut map = node.map.write();
        let (before, extents) = (map.blocks(), map.extents().len());
        let growing = if map.fixed {
            0
        } else {
            before.min(GROWTH_BYTES / u64::from(layout.unit))
        };
        while map.blocks() < need {
            let more = (map.extents().len() - extents) as u64 + 1;
            let want = (need - map.blocks()).max(growing);
            let fits = self.fits(layout, 0, more);
            match fits.then(|| self.free.take(map.last(), want)).flatten() {
                Some(extent) => map.push(extent),
                None => {
                    map.cut(before, |extent| self.free.release(extent));
                    return false;
                }
            }
        }
        self.extents += (map.extents().len() - extents) as u64;
        true
    }

    /// Gives all blocks of `node` back.
    fn release_all(&mut self, node: &Node) {
        let mut map = node.map.write();
        self.extents -= map.extents().len() as u64;
        map.cut(0, |extent| self.free.release(extent));
    }

    /// Whether the table has room for this many additional names and extents.
    fn fits(&self, layout: &Layout, names: u64, extents: u64) -> bool {
        let names = self.names.len() as u64 + names;
        Table::bytes(names, self.extents + extents, names) <= layout.slot_bytes()
    }

    /// The table as it is now, with the synced length of each object.
    fn table(&self, layout: &Layout) -> Table {
        let mut table = Table {
            generation: self.generation,
            ..Table::default()
        };
        let mut seen = BTreeMap::new();
        for (id, node) in &self.names {
            let object = *seen.entry(node.serial).or_insert_with(|| {
                let mut map = node.map.read().clone();
                // Blocks past the synced length belong to the object only in memory, until this
                // process exits.
                map.cut(layout.blocks_of(map.synced), |_| {});
                map.len = map.synced;
                table.objects.push(map);
                u32::try_from(table.objects.len() - 1).expect("a slot is below 4 GiB")
            });
            table.names.insert(*id, object);
        }
        table
    }
}

impl Node {
    fn new(serial: u64, map: Map, name_change: u64) -> Self {
        Self {
            serial,
            map: RwLock::new(map),
            name_change: AtomicU64::new(name_change),
        }
    }
}

/// The content of a slot.
enum Slot {
    Good(Layout, Table, FreeMap),
    /// Never written.
    Zero,
    Bad,
}

impl Slot {
    const fn layout(&self) -> Option<Layout> {
        match self {
            Self::Good(layout, ..) => Some(*layout),
            Self::Zero | Self::Bad => None,
        }
    }
}

/// Reads slot A, or slot B where the layout `second` places it.
fn read_slot(device: &dyn BlockDevice, second: Option<Layout>) -> Result<Slot, IoError> {
    let unit = device.geometry().unit;
    let at = second.map_or(0, |layout| layout.slot(1));
    if at >= device.blocks() {
        return Ok(Slot::Zero);
    }
    let mut head = vec![0; HEAD_LEN.next_multiple_of(unit as usize)];
    match device.read(at, &mut head) {
        Ok(()) => {}
        Err(error) if matches!(error.kind, IoErrorKind::Media | IoErrorKind::ShortRead) => {
            return Ok(Slot::Bad);
        }
        Err(error) => return Err(error),
    }
    let Some(layout) = Table::layout(&head, unit, device.blocks()) else {
        let zero = head.iter().all(|byte| *byte == 0);
        return Ok(if zero { Slot::Zero } else { Slot::Bad });
    };
    if second.is_some_and(|known| known != layout) {
        return Ok(Slot::Bad);
    }
    let mut slot = vec![0; usize::try_from(layout.slot_bytes()).unwrap_or(0)];
    match device.read(at, &mut slot) {
        Ok(()) => {}
        Err(error) if error.kind == IoErrorKind::Media => return Ok(Slot::Bad),
        Err(error) => return Err(error),
    }
    Ok(match Table::decode(&slot, &layout) {
        Some((table, free)) => Slot::Good(layout, table, free),
        None => Slot::Bad,
    })
}

/// A growing object doubles its size, but adds at most this many bytes unless an append needs more.
const GROWTH_BYTES: u64 = 256 << 10;

#[cfg(test)]
mod tests;
