//! The configurations that were searched.
//!
//! **Invariant: for each state and set of required operations done, none of the stored sets of
//! optional operations contains another.**
//!
//! An optional operation may take effect but need not. A configuration that has used a superset of
//! the optional operations therefore cannot reach anything new. It is skipped if the configuration
//! with the subset was already searched without success, or is being searched.

use alloc::vec::Vec;
use core::hash::{BuildHasher, BuildHasherDefault, Hash};

use hashbrown::HashTable;

use super::done::{Done, Words};
use super::hasher::{Fold, Map};

#[derive(Default)]
pub(super) struct Seen(Map<(usize, Words, u32), MinimalSets>);

/// Sets of which none contains another. There is nearly always just one.
struct MinimalSets {
    first: Words,
    more: Vec<Words>,
}

/// Every state that was reached, each with a number.
pub(super) struct States<S> {
    all: Vec<S>,
    numbers: HashTable<u32>,
}

impl Seen {
    /// Stores a configuration. Returns `false` if it need not be searched.
    pub(super) fn insert(&mut self, done: &Done, state: u32) -> bool {
        let (full, words) = done.required();
        let optional = done.optional();
        match self.0.entry((full, words, state)) {
            hashbrown::hash_map::Entry::Vacant(entry) => {
                entry.insert(MinimalSets {
                    first: optional,
                    more: Vec::new(),
                });
                true
            }
            hashbrown::hash_map::Entry::Occupied(mut entry) => entry.get_mut().insert(optional),
        }
    }
}

impl MinimalSets {
    fn insert(&mut self, set: Words) -> bool {
        if self.first.is_subset(&set) || self.more.iter().any(|own| own.is_subset(&set)) {
            return false;
        }
        self.more.retain(|own| !set.is_subset(own));
        if set.is_subset(&self.first) {
            self.first = set;
        } else {
            self.more.push(set);
        }
        true
    }
}

impl<S: Eq + Hash> States<S> {
    pub(super) const fn new() -> Self {
        Self {
            all: Vec::new(),
            numbers: HashTable::new(),
        }
    }

    pub(super) fn get(&self, number: u32) -> &S {
        &self.all[number as usize]
    }

    /// The number of a state.
    pub(super) fn intern(&mut self, state: S) -> u32 {
        let hash = |state: &S| BuildHasherDefault::<Fold>::default().hash_one(state);
        let all = &mut self.all;
        let entry = self.numbers.entry(
            hash(&state),
            |&number| all[number as usize] == state,
            |&number| hash(&all[number as usize]),
        );
        match entry {
            hashbrown::hash_table::Entry::Occupied(entry) => *entry.get(),
            hashbrown::hash_table::Entry::Vacant(entry) => {
                let number = u32::try_from(all.len()).expect("fewer than 2^32 states");
                entry.insert(number);
                all.push(state);
                number
            }
        }
    }
}
