//! The writing methods of a batch and of a transaction.
//!
//! **Invariant: a batch and a transaction have the same writing methods, with the same meaning.**
//! They are methods of both types instead of a trait, so that callers need not import one. Each
//! type implements `add_version` and `add_range_tombstone`, which take the writes. `bind` refuses a
//! keyspace of another store, and `hold` keeps the number of the keyspace that was just written.

/// The writing methods of a type that has `add_version`, `add_range_tombstone`, `bind` and `hold`.
macro_rules! writing_methods {
    () => {
        /// Sets `key` to `value`. If the key or the value is over the limit, the whole batch or
        /// transaction fails when it is written.
        pub fn put(&mut self, key: &[u8], value: &[u8]) -> &mut Self {
            self.add_version(keys::DEFAULT, ValueKind::Put, key, &[value])
        }

        /// As [`put`](Self::put), in a keyspace.
        pub fn put_in(&mut self, keyspace: &Keyspace, key: &[u8], value: &[u8]) -> &mut Self {
            self.bind(keyspace)
                .add_version(keyspace.id(), ValueKind::Put, key, &[value])
                .hold(keyspace)
        }

        /// Sets `key` to `value` until `at`; from then on it reads as deleted. The longest value is
        /// 8 bytes shorter than with `put`.
        pub fn put_expiring(&mut self, key: &[u8], value: &[u8], at: WallMs) -> &mut Self {
            let parts = [&expiry::time(at), value];
            self.add_version(keys::DEFAULT, ValueKind::Expiring, key, &parts)
        }

        /// As [`put_expiring`](Self::put_expiring), in a keyspace.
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

        /// Merges `operand` onto the value of `key`, by the merge operator of the keyspace. An
        /// operand does not expire with the value that it is merged onto.
        pub fn merge(&mut self, key: &[u8], operand: &[u8]) -> &mut Self {
            self.add_version(keys::DEFAULT, ValueKind::Merge, key, &[operand])
        }

        /// As [`merge`](Self::merge), in a keyspace.
        pub fn merge_in(&mut self, keyspace: &Keyspace, key: &[u8], operand: &[u8]) -> &mut Self {
            self.bind(keyspace)
                .add_version(keyspace.id(), ValueKind::Merge, key, &[operand])
                .hold(keyspace)
        }

        /// Removes `key`, whether it is there or not.
        pub fn delete(&mut self, key: &[u8]) -> &mut Self {
            self.add_version(keys::DEFAULT, ValueKind::Tombstone, key, &[])
        }

        /// As [`delete`](Self::delete), in a keyspace.
        pub fn delete_in(&mut self, keyspace: &Keyspace, key: &[u8]) -> &mut Self {
            self.bind(keyspace)
                .add_version(keyspace.id(), ValueKind::Tombstone, key, &[])
                .hold(keyspace)
        }

        /// Removes the keys at or after `start` and before `end`. This is one write for any
        /// number of keys. An empty range writes nothing.
        pub fn delete_range(&mut self, start: &[u8], end: &[u8]) -> &mut Self {
            self.clear(start..end)
        }

        /// As [`delete_range`](Self::delete_range), in a keyspace.
        pub fn delete_range_in(
            &mut self,
            keyspace: &Keyspace,
            start: &[u8],
            end: &[u8],
        ) -> &mut Self {
            self.clear_in(keyspace, start..end)
        }

        /// As [`delete_range`](Self::delete_range), with any bounds: `clear("job:"..)` removes the
        /// keys from there to the end.
        pub fn clear(&mut self, range: impl KeyBounds) -> &mut Self {
            self.add_range_tombstone(keys::DEFAULT, range.bounds())
        }

        /// As [`clear`](Self::clear), in a keyspace.
        pub fn clear_in(&mut self, keyspace: &Keyspace, range: impl KeyBounds) -> &mut Self {
            self.bind(keyspace)
                .add_range_tombstone(keyspace.id(), range.bounds())
                .hold(keyspace)
        }
    };
}

pub(crate) use writing_methods;
