//! Which buckets exist, and which may be opened.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::sync::Arc;

use nori_lsm::{DEFAULT_KEYSPACE, JobState, Lsm};

use crate::bucket::Bucket;
use crate::error::Error;
use crate::listing::Listings;

/// The buckets of one store. Clones are handles on the same buckets, and any thread may use them.
#[derive(Debug, Clone)]
pub struct Buckets {
    shared: Arc<Shared>,
}

/// Which buckets may be opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Grants {
    /// Every name. A bucket is created when it is first opened.
    Any,
    /// Buckets that exist already; the default bucket always does. Other names are refused with
    /// `NoSuchStore`.
    Existing,
    /// These names. A bucket is created when it is first opened. Other names are refused with
    /// `AccessDenied`.
    Only(BTreeSet<String>),
}

/// State shared by all handles.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) lsm: Lsm,
    pub(crate) listings: Listings,
    grants: Grants,
    has_threads: bool,
}

impl Buckets {
    /// The buckets of `lsm`, whose background work is done by threads, as after [`Lsm::open`].
    #[must_use]
    pub fn new(lsm: Lsm, grants: Grants) -> Self {
        Self::with(lsm, grants, true)
    }

    /// The buckets of `lsm` on a host without threads: each write also does the background work
    /// that it causes.
    #[must_use]
    pub fn without_threads(lsm: Lsm, grants: Grants) -> Self {
        Self::with(lsm, grants, false)
    }

    fn with(lsm: Lsm, grants: Grants, has_threads: bool) -> Self {
        let listings = Listings::default();
        Self {
            shared: Arc::new(Shared {
                lsm,
                listings,
                grants,
                has_threads,
            }),
        }
    }

    /// Opens the bucket `name`; `""` is the default one.
    ///
    /// # Errors
    /// `AccessDenied` when the bucket was not granted. `NoSuchStore` when it does not exist and may
    /// not be created (see [`Grants`]), or when no bucket can have that name. `Other` when it
    /// cannot be created.
    pub fn open(&self, name: &str) -> Result<Bucket, Error> {
        let lsm = &self.shared.lsm;
        if let Grants::Only(granted) = &self.shared.grants
            && !granted.contains(name)
        {
            return Err(Error::AccessDenied);
        }
        if name.len() > NAME_BYTES_MAX || name.contains('\0') {
            return Err(Error::NoSuchStore);
        }
        let keyspace = match name {
            "" => DEFAULT_KEYSPACE,
            DEFAULT_KEYSPACE => NAMED_DEFAULT,
            name => name,
        };
        if self.shared.grants == Grants::Existing
            && !lsm.keyspaces().iter().any(|known| **known == *keyspace)
        {
            return Err(Error::NoSuchStore);
        }
        Ok(Bucket::new(
            lsm.keyspace(keyspace)?,
            Arc::clone(&self.shared),
        ))
    }

    /// The store that holds the buckets.
    #[must_use]
    pub fn lsm(&self) -> &Lsm {
        &self.shared.lsm
    }
}

impl Shared {
    /// Must be called after each write. Does the background work if there are no threads for it.
    pub(crate) fn after_write(&self) {
        if self.has_threads {
            return;
        }
        while let Some(mut job) = self.lsm.next_job() {
            // The write is stored even if the job fails. The engine retries a failed job after a
            // pause, and a later write that cannot proceed without it reports the error.
            while matches!(job.step(STEP_BYTES), Ok(JobState::More)) {}
        }
    }
}

/// Longest name of a bucket in bytes.
const NAME_BYTES_MAX: usize = 255;
/// The keyspace of the bucket named `default`. The engine's own `default` keyspace already serves
/// the bucket `""`. Bucket names never contain a zero byte, so this name cannot collide with
/// another bucket.
const NAMED_DEFAULT: &str = "default\0";
/// Bytes of background work in one step of a job.
const STEP_BYTES: u64 = 1 << 20;
