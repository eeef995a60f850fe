//! The reading and writing methods of a store and of a keyspace.
//!
//! **Invariant: [`Lsm`](crate::Lsm) has for its default keyspace every method that a
//! [`Keyspace`](crate::Keyspace) has.** They are methods of both types instead of a trait, so that
//! callers need not import one.

/// The methods of a type that has `space`.
macro_rules! keyspace_methods {
    () => {
        /// Sets `key` to `value`: a batch of one.
        ///
        /// # Errors
        /// As [`Lsm::write`].
        pub fn put(&self, key: &[u8], value: &[u8]) -> Result<SeqNo, Error> {
            self.space().put(key, value)
        }

        /// Sets `key` to `value` until `at`; from then on it reads as deleted. A batch of one.
        ///
        /// # Errors
        /// As [`Lsm::write`].
        pub fn put_expiring(&self, key: &[u8], value: &[u8], at: WallMs) -> Result<SeqNo, Error> {
            self.space().put_expiring(key, value, at)
        }

        /// Sets `key` to `value` for `ttl` from now; then it reads as deleted. A batch of one.
        ///
        /// # Errors
        /// As [`Lsm::write`].
        pub fn put_with_ttl(
            &self,
            key: &[u8],
            value: &[u8],
            ttl: Duration,
        ) -> Result<SeqNo, Error> {
            self.put_expiring(
                key,
                value,
                expiry::after(self.space().lsm.engine.current.now(), ttl),
            )
        }

        /// Merges `operand` onto the value of `key`, by the keyspace's [merge
        /// operator](crate::MergeOperator): a batch of one. Nothing is read. Operands do not
        /// expire, even in a keyspace with a time to live.
        ///
        /// # Errors
        /// As [`Lsm::write`].
        pub fn merge(&self, key: &[u8], operand: &[u8]) -> Result<SeqNo, Error> {
            self.space().merge(key, operand)
        }

        /// Removes `key`: a batch of one.
        ///
        /// # Errors
        /// As [`Lsm::write`].
        pub fn delete(&self, key: &[u8]) -> Result<SeqNo, Error> {
            self.space().delete(key)
        }

        /// Removes the keys at or after `start` and before `end`: a batch of one, at the same cost
        /// for any number of keys. An empty range removes nothing.
        ///
        /// # Errors
        /// As [`Lsm::write`].
        pub fn delete_range(&self, start: &[u8], end: &[u8]) -> Result<SeqNo, Error> {
            self.clear(start..end)
        }

        /// As [`delete_range`](Self::delete_range), with any bounds: `clear("job:"..)` removes the
        /// keys from there to the end, `clear(..)` all.
        ///
        /// # Errors
        /// As [`Lsm::write`].
        pub fn clear(&self, range: impl KeyBounds) -> Result<SeqNo, Error> {
            self.space().clear(&range)
        }

        /// Sets `key` to `value`, or removes the key if `value` is `None`, provided that its
        /// version is `expected`: the version that [`get_versioned`](Self::get_versioned) returned,
        /// or `None` for an absent key. Of several threads that expect the same version, one
        /// succeeds. Returns the new version.
        ///
        /// # Errors
        /// `Conflict`: the key has another version, or another write to it is under way; nothing
        /// was written. Otherwise as [`Lsm::write`] and [`get`](Self::get).
        pub fn compare_and_set(
            &self,
            key: &[u8],
            expected: Option<SeqNo>,
            value: Option<&[u8]>,
        ) -> Result<SeqNo, Error> {
            self.space().compare_and_set(key, expected, value)
        }

        /// The value of `key` now. It may share the memory of a memtable or a block, and then keeps
        /// all of that alive. Copy a value that you keep for long.
        ///
        /// # Errors
        /// `Table` when a block that may hold the key cannot be read: whether the key exists is
        /// unknown. `Merge` or `NoMergeOperator` when the key has operands that cannot be merged.
        pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
            self.space().get(key)
        }

        /// Whether `key` exists now. A value in a value file is not read.
        ///
        /// # Errors
        /// As [`get`](Self::get).
        pub fn contains_key(&self, key: &[u8]) -> Result<bool, Error> {
            self.space().contains_key(key)
        }

        /// The values of `keys` in their order, all as of one moment.
        ///
        /// # Errors
        /// As [`get`](Self::get).
        pub fn multi_get(
            &self,
            keys: impl IntoIterator<Item = impl AsRef<[u8]>>,
        ) -> Result<Vec<Option<Bytes>>, Error> {
            let snapshot = self.space().lsm.snapshot();
            let get = |key: &[u8]| self.get_at(key, &snapshot);
            keys.into_iter().map(|key| get(key.as_ref())).collect()
        }

        /// The value of `key` now, and its version.
        ///
        /// # Errors
        /// As [`get`](Self::get).
        pub fn get_versioned(&self, key: &[u8]) -> Result<Option<Versioned>, Error> {
            self.space().get_versioned(key)
        }

        /// The value of `key` in `snapshot`.
        ///
        /// # Errors
        /// As [`get`](Self::get). `WrongStore` for a snapshot of another store.
        pub fn get_at(&self, key: &[u8], snapshot: &Snapshot) -> Result<Option<Bytes>, Error> {
            self.space().get_at(key, snapshot)
        }

        /// The keys and values of `range` as they are now, in order.
        #[must_use]
        pub fn range(&self, range: impl KeyBounds) -> Entries {
            self.range_at(range, &self.space().lsm.snapshot())
        }

        /// As [`range`](Self::range), in `snapshot`.
        #[must_use]
        pub fn range_at(&self, range: impl KeyBounds, snapshot: &Snapshot) -> Entries {
            self.space().iter(&range, snapshot).into_iter()
        }

        /// The keys that begin with `prefix` and their values as they are now, in order.
        #[must_use]
        pub fn prefix(&self, prefix: impl AsRef<[u8]>) -> Entries {
            let snapshot = self.space().lsm.snapshot();
            self.iter_prefix(prefix.as_ref(), &snapshot).into_iter()
        }

        /// The keys of `range` in `snapshot`, in order.
        #[must_use]
        pub fn iter(&self, range: impl RangeBounds<Bytes>, snapshot: &Snapshot) -> Iter {
            self.space().iter(&bounds::of(&range), snapshot)
        }

        /// The keys of `snapshot` that begin with `prefix`, in order.
        #[must_use]
        pub fn iter_prefix(&self, prefix: &[u8], snapshot: &Snapshot) -> Iter {
            self.space().iter_prefix(prefix, snapshot)
        }

        /// A cursor over `snapshot`.
        #[must_use]
        pub fn cursor(&self, snapshot: &Snapshot) -> Cursor {
            self.space().cursor(snapshot)
        }

        /// Compacts the keys from `from` (included) to `to` (excluded) into the last level. This
        /// covers the writes made before the call. Afterwards deleted and expired entries are gone,
        /// and each key is in a single run. With [`Compaction::Fifo`](crate::Compaction::Fifo) no
        /// table changes its level. The call does the work itself, or waits for the threads that
        /// do.
        ///
        /// # Errors
        /// Any failure; nothing is lost.
        pub fn compact_range(&self, from: &[u8], to: Option<&[u8]>) -> Result<(), Error> {
            self.space().compact_range(from, to)
        }

        /// Begins an ingestion of sorted entries, which is far cheaper than writing them.
        ///
        /// Other writes may continue meanwhile. Writes to the same keys are ordered either before
        /// or after the whole ingestion. Writes that depend on reads, by a transaction or
        /// [`compare_and_set`](Self::compare_and_set), are ordered before it.
        ///
        /// If the keyspace is dropped meanwhile, [`Ingestion::finish`] fails.
        ///
        /// # Errors
        /// `Log`, `ReadOnly`; nothing happened.
        pub fn ingest(&self) -> Result<Ingestion, Error> {
            self.space().ingest()
        }

        /// About how many bytes of tables and value files the keys of `range` take. Deleted and
        /// overwritten entries count, memtables do not. Reads two index blocks of each table on a
        /// border of the range.
        ///
        /// # Errors
        /// `Table`
        pub fn approximate_size(&self, range: impl RangeBounds<Bytes>) -> Result<u64, Error> {
            self.space().approximate_size(&range)
        }
    };
}

pub(crate) use keyspace_methods;
