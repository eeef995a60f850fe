//! The ways in which applications use a store for months.
//!
//! **Invariant: the live data of a workload is bounded, and it leaves dead entries in every round.**
//! Each reads its keys in every round too, so that reads meet whatever has accumulated.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use nori_lsm::DEFAULT_KEYSPACE;
use norikv_types::{Prng, WallMs};

use super::Checked;
use super::store::{CheckedStore, session_value};
use crate::storage::config::{draw, pick};
use crate::storage::write::Write;

/// All keyspaces that workloads use. The last is for the workload that drops its keyspace.
pub(super) const KEYSPACES: [&str; 4] = [DEFAULT_KEYSPACE, "first", "second", "scratch"];

pub(super) trait Workload {
    /// A fault may end a round at any request.
    fn round(&mut self, store: &mut CheckedStore, prng: &mut Prng) -> Checked;
}

/// Draws one to three different workloads. `tick` is the time between two rounds.
pub(super) fn draw_some(prng: &mut Prng, tick: Duration) -> Vec<Box<dyn Workload>> {
    let mut workloads: Vec<Box<dyn Workload>> = vec![
        Box::new(Registry {
            keys: Keys::draw("registry", prng),
            permanent: pick(prng, [0, 3, 20]),
            churn: 1 + draw(prng, 4),
            instances_max: pick(prng, [0, 2, 10]),
            instances: VecDeque::new(),
        }),
        Box::new(Queue {
            keys: Keys::draw("queue", prng).ascending(),
            length: pick(prng, [0, 5, 50]),
            deletes_ranges: pick(prng, [false, true]),
            head: 0,
        }),
        Box::new(Sessions {
            keys: Keys::draw("sessions", prng),
            tick,
            ttl_ticks: pick(prng, [2, 8, 30]),
        }),
        Box::new(HotOverCold {
            keys: Keys::draw("items", prng),
            cold: pick(prng, [50, 300]),
            hot: pick(prng, [1, 8]),
        }),
        Box::new(BulkLoads {
            keys: Keys::draw("bulk", prng).ascending(),
            size: pick(prng, [20, 80]),
            has_own_keyspace: pick(prng, [false, true]),
            round: 0,
        }),
    ];
    prng.shuffle(&mut workloads);
    workloads.truncate(pick(prng, [1, 2, 3]));
    workloads
}

/// Services register, deregister and list each other.
struct Registry {
    keys: Keys,
    /// The services that have yet to register, and then stay for good.
    permanent: u32,
    /// The registrations in a round.
    churn: u32,
    instances_max: usize,
    instances: VecDeque<Bytes>,
}

impl Workload for Registry {
    fn round(&mut self, store: &mut CheckedStore, prng: &mut Prng) -> Checked {
        let keys = &mut self.keys;
        if self.permanent > 0 {
            self.permanent -= 1;
            let key = [&keys.next()[..], b"-permanent"].concat().into();
            store.write(keys.keyspace, vec![Write::Put(key, keys.value(prng))])?;
        }
        for _ in 0..self.churn {
            let key = keys.next();
            self.instances.push_back(key.clone());
            store.write(keys.keyspace, vec![Write::Put(key, keys.value(prng))])?;
        }
        while self.instances.len() > self.instances_max {
            let oldest = self.instances[0].clone();
            store.write(keys.keyspace, vec![Write::Delete(oldest)])?;
            self.instances.pop_front();
        }
        keys.scan(store, draw(prng, 4) > 0, usize::MAX)
    }
}

/// A producer appends, and a consumer reads and removes the head.
struct Queue {
    keys: Keys,
    length: u32,
    deletes_ranges: bool,
    head: u32,
}

impl Workload for Queue {
    fn round(&mut self, store: &mut CheckedStore, prng: &mut Prng) -> Checked {
        let keys = &mut self.keys;
        let puts = (0..1 + draw(prng, 4)).map(|_| Write::Put(keys.next(), keys.value(prng)));
        let puts = puts.collect();
        store.write(keys.keyspace, puts)?;
        while keys.count - self.head > self.length {
            keys.scan(store, true, 1)?;
            let removal = if self.deletes_ranges {
                Write::Range(keys.nth(self.head), keys.nth(self.head + 1))
            } else {
                Write::Delete(keys.nth(self.head))
            };
            store.write(keys.keyspace, vec![removal])?;
            self.head += 1;
        }
        keys.scan(store, false, 1)
    }
}

/// Sessions expire unless they are renewed in time. None is ever deleted.
struct Sessions {
    keys: Keys,
    tick: Duration,
    ttl_ticks: u32,
}

impl Workload for Sessions {
    fn round(&mut self, store: &mut CheckedStore, prng: &mut Prng) -> Checked {
        let keys = &mut self.keys;
        let ttl_ms = u64::try_from((self.tick * self.ttl_ticks).as_millis()).unwrap_or(0);
        let until = WallMs(store.now().0 + ttl_ms);
        let login = Write::Expiring(keys.next(), session_value(until), until);
        store.write(keys.keyspace, vec![login])?;
        let recent = keys.nth(keys.count.saturating_sub(1 + draw(prng, self.ttl_ticks)));
        let duration = prng.duration(Duration::ZERO, self.tick);
        store.renew(keys.keyspace, recent, duration, until)?;
        keys.scan(store, draw(prng, 2) == 0, pick(prng, [5, usize::MAX]))
    }
}

/// A few keys are overwritten and deleted all the time, among many that were written once.
struct HotOverCold {
    keys: Keys,
    cold: u32,
    hot: u32,
}

impl Workload for HotOverCold {
    fn round(&mut self, store: &mut CheckedStore, prng: &mut Prng) -> Checked {
        let keys = &mut self.keys;
        if keys.count < self.cold {
            let puts = (0..25).map(|_| Write::Put(keys.next(), keys.value(prng)));
            let puts = puts.collect();
            store.write(keys.keyspace, puts)?;
        }
        let hot = |prng: &mut Prng| keys.nth(draw(prng, self.hot) * (self.cold / self.hot));
        for _ in 0..3 {
            let write = match draw(prng, 4) {
                0 => Write::Delete(hot(prng)),
                _ => Write::Put(hot(prng), keys.value(prng)),
            };
            store.write(keys.keyspace, vec![write])?;
        }
        store.get(keys.keyspace, &hot(prng))?;
        store.get(keys.keyspace, &keys.nth(draw(prng, self.cold)))?;
        // All keys that differ from a hot one only in their last digit.
        let key = hot(prng);
        let prefix = &key[..key.len() - 1];
        store.scan(keys.keyspace, prefix, draw(prng, 2) == 0, usize::MAX)
    }
}

/// Many keys are loaded at once, and later removed at once.
struct BulkLoads {
    keys: Keys,
    size: u32,
    /// Whether it removes its keys by dropping their keyspace.
    has_own_keyspace: bool,
    round: u32,
}

impl Workload for BulkLoads {
    fn round(&mut self, store: &mut CheckedStore, prng: &mut Prng) -> Checked {
        let keys = &mut self.keys;
        if self.has_own_keyspace {
            keys.keyspace = KEYSPACES[3];
        }
        self.round += 1;
        match self.round % 16 {
            1 => {
                let pairs = (0..self.size).map(|_| (keys.next(), keys.value(prng)));
                let pairs: Vec<_> = pairs.collect();
                if draw(prng, 2) == 0 {
                    store.ingest(keys.keyspace, pairs)?;
                } else {
                    let puts = pairs.into_iter().map(|(key, value)| Write::Put(key, value));
                    store.write(keys.keyspace, puts.collect())?;
                }
            }
            10 if self.has_own_keyspace => store.drop_keyspace(keys.keyspace)?,
            10 => {
                let load = Write::Range(keys.nth(0), keys.nth(keys.count));
                store.write(keys.keyspace, vec![load])?;
            }
            _ => {}
        }
        keys.scan(store, draw(prng, 2) == 0, 5)
    }
}

/// How a workload names its keys, and where it keeps them. Workloads may share a keyspace.
struct Keys {
    keyspace: &'static str,
    directory: &'static str,
    order: Order,
    value_bytes_max: u32,
    /// How many keys [`next`](Self::next) has returned.
    count: u32,
}

/// Where each new key lies among the earlier ones.
#[derive(Clone, Copy)]
enum Order {
    Ascending,
    Descending,
    Scattered,
    /// Scattered, and the names repeat after this many.
    Recurring(u32),
}

impl Keys {
    fn draw(directory: &'static str, prng: &mut Prng) -> Self {
        let recurring = Order::Recurring(pick(prng, [16, 256]));
        let orders = [
            Order::Ascending,
            Order::Descending,
            Order::Scattered,
            recurring,
        ];
        Self {
            keyspace: KEYSPACES[draw(prng, 3) as usize],
            directory,
            order: pick(prng, orders),
            value_bytes_max: pick(prng, [8, 80]),
            count: 0,
        }
    }

    const fn ascending(self) -> Self {
        Self {
            order: Order::Ascending,
            ..self
        }
    }

    fn next(&mut self) -> Bytes {
        self.count += 1;
        self.nth(self.count - 1)
    }

    fn nth(&self, number: u32) -> Bytes {
        let scatter = |number: u32| number.wrapping_mul(0x9e37_79b9);
        let id = match self.order {
            Order::Ascending => number,
            Order::Descending => u32::MAX - number,
            Order::Scattered => scatter(number),
            Order::Recurring(period) => scatter(number % period),
        };
        format!("{}/{id:08x}", self.directory).into()
    }

    fn value(&self, prng: &mut Prng) -> Bytes {
        let word = prng.next_u64().to_le_bytes();
        let bytes = word.into_iter().cycle();
        bytes
            .take(draw(prng, self.value_bytes_max + 1) as usize)
            .collect()
    }

    fn scan(&self, store: &mut CheckedStore, is_forward: bool, limit: usize) -> Checked {
        let prefix = format!("{}/", self.directory);
        store.scan(self.keyspace, prefix.as_bytes(), is_forward, limit)
    }
}
