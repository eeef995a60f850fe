//! Macros for the functions that all drafts of `wasi:keyvalue` share, and that differ only in a
//! type.

/// Implements the `store` interface of the draft `$draft`. `$cursor` is the cursor type, and
/// `$keys` returns a page of keys.
macro_rules! store {
    ($draft:ident, cursor: $cursor:ty, keys: $keys:expr) => {
        impl From<norikv_buckets::Error> for $draft::store::Error {
            fn from(error: norikv_buckets::Error) -> Self {
                match error {
                    norikv_buckets::Error::NoSuchStore => Self::NoSuchStore,
                    norikv_buckets::Error::AccessDenied => Self::AccessDenied,
                    norikv_buckets::Error::Other(why) => Self::Other(why),
                }
            }
        }

        impl $draft::store::Guest for crate::Component {
            type Bucket = Bucket;

            fn open(name: String) -> Result<$draft::store::Bucket, $draft::store::Error> {
                Ok($draft::store::Bucket::new(crate::store::open(&name)?))
            }
        }

        impl $draft::store::GuestBucket for Bucket {
            fn get(&self, key: String) -> Result<Option<Vec<u8>>, $draft::store::Error> {
                Ok(Bucket::get(self, &key)?.map(Vec::from))
            }

            fn set(&self, key: String, value: Vec<u8>) -> Result<(), $draft::store::Error> {
                Ok(Bucket::set(self, &key, &value)?)
            }

            fn delete(&self, key: String) -> Result<(), $draft::store::Error> {
                Ok(Bucket::delete(self, &key)?)
            }

            fn exists(&self, key: String) -> Result<bool, $draft::store::Error> {
                Ok(Bucket::exists(self, &key)?)
            }

            fn list_keys(
                &self,
                cursor: Option<$cursor>,
            ) -> Result<$draft::store::KeyResponse, $draft::store::Error> {
                let page = $keys(self, cursor, crate::store::PAGE_KEYS)?;
                Ok($draft::store::KeyResponse {
                    keys: page.keys,
                    cursor: page.cursor,
                })
            }
        }
    };
}

/// Implements the `batch` interface of the draft `$draft`. Its `get-many` returns a `$found` for
/// each key, and `$give` constructs that value.
macro_rules! batch {
    ($draft:ident, found: $found:ty, $give:expr) => {
        impl $draft::batch::Guest for crate::Component {
            fn get_many(
                bucket: $draft::store::BucketBorrow<'_>,
                keys: Vec<String>,
            ) -> Result<Vec<$found>, $draft::store::Error> {
                let values = bucket.get::<Bucket>().get_many(&keys)?;
                let found = keys.into_iter().zip(values);
                let give: fn(String, Option<Vec<u8>>) -> $found = $give;
                Ok(found
                    .map(|(key, value)| give(key, value.map(Vec::from)))
                    .collect())
            }

            fn set_many(
                bucket: $draft::store::BucketBorrow<'_>,
                pairs: Vec<(String, Vec<u8>)>,
            ) -> Result<(), $draft::store::Error> {
                Ok(bucket.get::<Bucket>().set_many(&pairs)?)
            }

            fn delete_many(
                bucket: $draft::store::BucketBorrow<'_>,
                keys: Vec<String>,
            ) -> Result<(), $draft::store::Error> {
                Ok(bucket.get::<Bucket>().delete_many(&keys)?)
            }
        }
    };
}
