//! The writing methods of a batch and of a transaction.
//!
//! **Invariant: a batch and a transaction have the same writing methods, with the same meaning.**
//! They are methods of both types instead of a trait, so that callers need not import one. Each
//! type implements `add_version`, `add_with_ttl` and `add_range_tombstone`, which take the writes.
//! `bind` rejects a keyspace of another store, and `hold` keeps the number of the keyspace that was
//! just written.

/// The writing methods of a type that has the three `add` methods, `bind` and `hold`.
macro_rules! writing_methods {
    () => {
        /// Sets `key` to `value` in the default keyspace. If the key or the value exceeds its size
        /// limit, the whole batch or transaction fails when it is written.
        pub fn put(&mut self, key: &[u8], value: &[u8]) -> &mut Self {
            self.add_version(keys::DEFAULT, ValueKind::Put, key, &[value])
        }

        /// Like [`put`](Self::put), but in `keyspace`.
        pub fn put_in(&mut self, keyspace: &Keyspace, key: &[u8], value: &[u8]) -> &mut Self {
            self.bind(keyspace)
                .add_version(keyspace.id(), ValueKind::Put, key, &[value])
                .hold(keyspace)
        }

        /// Sets `key` to a value that expires at `at`. From then on, the key reads as deleted. The
        /// maximum value size is 8 bytes less than for `put`.
        pub fn put_expiring(&mut self, key: &[u8], value: &[u8], at: WallMs) -> &mut Self {
            let parts = [&expiry::time(at), value];
            self.add_version(keys::DEFAULT, ValueKind::Expiring, key, &parts)
        }

        /// Like [`put_expiring`](Self::put_expiring), but in `keyspace`.
        pub fn put_expiring_in(
            &mut self,
            keyspace: &Keyspace,
            key: &[u8],
            value: &[u8],
            at: WallMs,
        ) -> &mut Self {
            let parts = [&expiry::time(at), value];
            self.bind(keyspace)
                .add_version(keyspace.id(), ValueKind::Expiring, key, &parts)
                .hold(keyspace)
        }

        /// Sets `key` to a value that expires after `ttl`. The TTL starts when the batch is written
        /// or the transaction commits. The maximum value size is 8 bytes less than for `put`.
        pub fn put_with_ttl(&mut self, key: &[u8], value: &[u8], ttl: Duration) -> &mut Self {
            self.add_with_ttl(keys::DEFAULT, key, value, ttl)
        }

        /// Like [`put_with_ttl`](Self::put_with_ttl), but in `keyspace`.
        pub fn put_with_ttl_in(
            &mut self,
            keyspace: &Keyspace,
            key: &[u8],
            value: &[u8],
            ttl: Duration,
        ) -> &mut Self {
            self.bind(keyspace)
                .add_with_ttl(keyspace.id(), key, value, ttl)
                .hold(keyspace)
        }

        /// Adds a merge operand for `key`, which the keyspace's merge operator combines with the
        /// key's value. The operand does not expire when that value does.
        pub fn merge(&mut self, key: &[u8], operand: &[u8]) -> &mut Self {
            self.add_version(keys::DEFAULT, ValueKind::Merge, key, &[operand])
        }

        /// Like [`merge`](Self::merge), but in `keyspace`.
        pub fn merge_in(&mut self, keyspace: &Keyspace, key: &[u8], operand: &[u8]) -> &mut Self {
            self.bind(keyspace)
                .add_version(keyspace.id(), ValueKind::Merge, key, &[operand])
                .hold(keyspace)
        }

        /// Deletes `key`. The key does not have to exist.
        pub fn delete(&mut self, key: &[u8]) -> &mut Self {
            self.add_version(keys::DEFAULT, ValueKind::Tombstone, key, &[])
        }

        /// Like [`delete`](Self::delete), but in `keyspace`.
        pub fn delete_in(&mut self, keyspace: &Keyspace, key: &[u8]) -> &mut Self {
            self.bind(keyspace)
                .add_version(keyspace.id(), ValueKind::Tombstone, key, &[])
                .hold(keyspace)
        }

        /// Deletes the keys from `start` (inclusive) to `end` (exclusive). This is a single write,
        /// regardless of the number of keys. An empty range writes nothing.
        pub fn delete_range(&mut self, start: &[u8], end: &[u8]) -> &mut Self {
            self.clear(start..end)
        }

        /// Like [`delete_range`](Self::delete_range), but in `keyspace`.
        pub fn delete_range_in(
            &mut self,
            keyspace: &Keyspace,
            start: &[u8],
            end: &[u8],
        ) -> &mut Self {
            self.clear_in(keyspace, start..end)
        }

        /// Like [`delete_range`](Self::delete_range), but accepts any bounds. For example,
        /// `clear("job:"..)` deletes all keys from `job:` onward.
        pub fn clear(&mut self, range: impl KeyBounds) -> &mut Self {
            self.add_range_tombstone(keys::DEFAULT, range.bounds())
        }

        /// Like [`clear`](Self::clear), but in `keyspace`.
        pub fn clear_in(&mut self, keyspace: &Keyspace, range: impl KeyBounds) -> &mut Self {
            self.bind(keyspace)
                .add_range_tombstone(keyspace.id(), range.bounds())
                .hold(keyspace)
        }
    };
}

pub(crate) use writing_methods;
