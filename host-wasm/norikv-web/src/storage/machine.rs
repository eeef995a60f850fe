//! The host of the store: a disk, a writer, a reader, and one worker for background jobs.

use std::sync::Arc;
use std::time::Duration;

use nori_lsm::{
    Compression, Error, Event, Job, JobState, Layout, Lsm, Options, SyncPolicy, TableOptions,
    WriteBatch,
};
use norikv_testkit::{DiskOptions, SimDisk, SimEntropy, VirtualClock};
use norikv_types::{Prng, WallMs};

use super::event::{StoreChange, StoreCut, StoreEvent};
use super::keys::{self, KEYS, Keys};
use super::ledger::{Ledger, mix};

pub(super) const TICK_MS: u32 = 50;
/// Going back repeats the run, so its length bounds the wait.
pub(super) const END_MS: u32 = 600_000;
pub(super) const MEMTABLE_BYTES: u64 = 16 << 10;
const WRITE_MS: u32 = 200;
const SYNC_MS: u32 = 1_000;
const OUTAGE_MS: u32 = 2_000;
/// The load runs for this long before time 0, so that the levels have their usual shape.
const WARM_UP_MS: u32 = 49_000;
const READS_PER_TICK: u32 = 2;
/// Every job takes about this many ticks, so that a small one can be watched too.
const JOB_TICKS: u64 = 32;

#[derive(Debug)]
pub(super) struct Machine {
    pub(super) now: u32,
    pub(super) disk: SimDisk,
    pub(super) prng: Prng,
    pub(super) keys: Keys,
    pub(super) ledger: Ledger,
    pub(super) events: Vec<StoreEvent>,
    pub(super) state: State,
    pub(super) job: Option<Running>,
    /// What was on the disk when the power last went.
    pub(super) last_layout: Layout,
    pub(super) will_lie: bool,
    clock: Arc<VirtualClock>,
}

#[derive(Debug)]
pub(super) enum State {
    Open(Lsm),
    Off {
        since: u32,
        cause: StoreCut,
    },
    /// The store does not open.
    Refused,
}

#[derive(Debug)]
pub(super) struct Running {
    pub(super) job: Job,
    pub(super) since: u32,
    step_bytes: u64,
}

impl Running {
    fn start(store: &Lsm, since: u32) -> Option<Self> {
        let job = store.next_job()?;
        let inputs = job.progress().map(|own| own.inputs).unwrap_or_default();
        let tables = store.layout().tables;
        let inputs = tables.iter().filter(|own| inputs.contains(&own.number));
        let bytes: u64 = inputs.map(|own| own.bytes).sum();
        let step_bytes = bytes.max(MEMTABLE_BYTES) / JOB_TICKS;
        Some(Self {
            job,
            since,
            step_bytes,
        })
    }
}

impl Machine {
    pub(super) fn new(seed: u64) -> Result<Self, Error> {
        let mut machine = Self {
            now: 0,
            disk: SimDisk::new(DiskOptions {
                unit: 512,
                recycle: false,
                ..DiskOptions::default()
            }),
            prng: Prng::new(seed),
            keys: Keys::new(),
            ledger: Ledger::new(),
            events: Vec::new(),
            state: State::Refused,
            job: None,
            last_layout: Layout::default(),
            will_lie: false,
            clock: Arc::new(VirtualClock::new(WallMs(0))),
        };
        let store = machine.open()?;
        for rank in 0..KEYS {
            let value = keys::value(machine.ledger.next_number());
            let seqno = store.put(machine.keys.get(rank), &value)?;
            machine.ledger.wrote(rank, seqno);
        }
        store.flush()?;
        store.compact_range(b"", None)?;
        while machine.now < WARM_UP_MS {
            machine.tick();
        }
        machine.now = 0;
        if let Some(running) = &mut machine.job {
            running.since = 0;
        }
        machine.events.clear();
        Ok(machine)
    }

    pub(super) fn open(&mut self) -> Result<Lsm, Error> {
        let disk = Arc::new(self.disk.clone());
        let entropy = Arc::new(SimEntropy::new(self.prng.next_u64()));
        let store = Lsm::open_in(disk, self.clock.clone(), entropy, options())?;
        self.state = State::Open(store.clone());
        Ok(store)
    }

    pub(super) fn tick(&mut self) {
        self.now += TICK_MS;
        self.clock.advance(Duration::from_millis(TICK_MS.into()));
        match self.state {
            State::Open(ref store) => self.serve(&store.clone()),
            State::Off { since, cause } if self.now >= since + OUTAGE_MS => {
                let decisions = self.recover();
                self.note(since, StoreChange::Recovered { cause, decisions });
            }
            State::Off { .. } | State::Refused => {}
        }
    }

    fn serve(&mut self, store: &Lsm) {
        if self.now.is_multiple_of(SYNC_MS) {
            if self.will_lie {
                return self.lie(store);
            }
            self.sync(store);
        }
        if self.now.is_multiple_of(WRITE_MS) {
            // A refused write promises nothing, and the frame shows the stall.
            let _ = self.write(store);
        }
        for _ in 0..READS_PER_TICK {
            let rank = keys::draw(&mut self.prng, KEYS * 2 / 3);
            self.ledger.check(rank, &store.get(self.keys.get(rank)), 1);
        }
        self.work(store);
        self.acknowledge(store);
    }

    /// Writes a key, and returns the number of its record.
    pub(super) fn write(&mut self, store: &Lsm) -> Result<u32, Error> {
        // A refused action is not recorded, so it must not use up a random number.
        let mut prng = self.prng.clone();
        let rank = keys::draw(&mut prng, KEYS / 5);
        let number = self.ledger.next_number();
        let mut batch = WriteBatch::new();
        batch.put(self.keys.get(rank), &keys::value(number));
        self.ledger.wrote(rank, store.try_write(batch)?);
        self.prng = prng;
        Ok(number)
    }

    pub(super) fn sync(&mut self, store: &Lsm) {
        match store.sync() {
            Ok(_) => self.acknowledge(store),
            Err(error) => self.note(self.now, failed(&error)),
        }
    }

    /// A write is acknowledged once the store calls it durable.
    fn acknowledge(&mut self, store: &Lsm) {
        let writes = self
            .ledger
            .settle(store.durable_seqno(), store.flushed_seqno());
        if writes > 0 {
            self.note(self.now, StoreChange::Acknowledged);
        }
    }

    fn work(&mut self, store: &Lsm) {
        let Some(mut running) = self.job.take().or_else(|| Running::start(store, self.now)) else {
            return;
        };
        let since = running.since;
        if matches!(running.job.step(running.step_bytes), Ok(JobState::More)) {
            self.job = Some(running);
        }
        for event in store.drain_events() {
            let change = match event {
                Event::Flushed { bytes, tables } => StoreChange::Flushed { bytes, tables },
                Event::Compacted {
                    to, read_bytes: 0, ..
                } => StoreChange::Moved { to },
                Event::Compacted {
                    to,
                    read_bytes: read,
                    written_bytes: written,
                    ..
                } => StoreChange::Compacted { to, read, written },
                Event::Failed { error, .. } => failed(&error),
                _ => continue,
            };
            self.note(since, change);
        }
    }

    pub(super) fn note(&mut self, since: u32, what: StoreChange) {
        let at = self.now;
        self.events.push(StoreEvent { since, at, what });
    }

    pub(super) fn hash(&self) -> String {
        let parts = [
            self.now.into(),
            self.events.len() as u64,
            self.disk.digest(),
        ];
        format!("{:016x}", parts.into_iter().fold(self.ledger.answers, mix))
    }
}

fn failed(error: &Error) -> StoreChange {
    let error = error.to_string();
    StoreChange::Failed { error }
}

fn options() -> Options {
    Options {
        memtable_bytes: MEMTABLE_BYTES,
        memtables_waiting_max: 2,
        fresh_runs_min: 3,
        fresh_runs_max: 7,
        level_base_bytes: 32 << 10,
        level_ratio: 3,
        table_bytes: 16 << 10,
        // A cache would hide a flipped bit until its block is evicted.
        cache_bytes: 0,
        table: TableOptions {
            block_bytes: 2 << 10,
            compression: Compression::None,
            ..TableOptions::default()
        },
        manifest_bytes: 32 << 10,
        // The host syncs, so that the time between a write and its sync can be seen.
        sync: SyncPolicy::Never,
        log_segment_bytes: 64 << 10,
        retry: Duration::from_secs(1),
        ..Options::default()
    }
}
