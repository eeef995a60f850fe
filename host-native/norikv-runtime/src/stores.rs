//! A node's data directory: its lock, its identity, its log and its storage.
//!
//! **Invariant: nothing in the directory is touched until the directory is locked and verified to
//! belong to this node.**
//!
//! ```text
//! <data_dir>/lock       held while the node runs
//! <data_dir>/identity   the node and cluster that own the data
//! <data_dir>/map        the node's latest copy of the cluster map
//! <data_dir>/log/       the replicated log of all groups
//! <data_dir>/data/      the storage
//! ```

use std::path::{Path, PathBuf};
use std::sync::Arc;

use nori_env::{
    BlockStore, DirStore, Entropy, IoError, IoErrorKind, OsEntropy, Owner, SystemClock,
};
use norikv_node::adapters::{LsmStorage, PlacementRouter, WalLog};
use norikv_node::driver::begin;
use norikv_node::{
    Directory, DirectoryId, Node, NodeConfig, PortError, PortErrorKind, ReplicatedLog, Storage,
};
use norikv_placement::ClusterMap;
use norikv_types::GroupId;

use crate::identity::{DATA, Identity, LOG};
use crate::kept_map;
use crate::{Error, RuntimeConfig};

/// Durably records in the data directory whether the node founds the cluster or joins it.
pub(crate) type Settle = Arc<dyn Fn(&Directory) -> Result<(), PortError> + Send + Sync>;

/// Stores a newer map of the cluster in the data directory.
pub(crate) type StoreMap = Arc<dyn Fn(&ClusterMap) + Send + Sync>;

/// The open stores of a running node. Dropping this value releases the directory.
#[derive(Debug)]
pub(crate) struct Stores {
    pub(crate) log: Arc<dyn ReplicatedLog>,
    pub(crate) storage: Arc<dyn Storage>,
    /// The groups that this node may hold.
    pub(crate) groups: Vec<GroupId>,
    /// The directory's record of how the cluster was founded.
    pub(crate) identity: Directory,
    /// The map of the cluster that was stored in the directory.
    pub(crate) map: Option<ClusterMap>,
    /// The same log, for operations that only [`WalLog`] has.
    pub(crate) wal: Option<Arc<WalLog>>,
    directory: PathBuf,
    /// Holds the lock.
    _root: Option<DirStore>,
}

impl Stores {
    /// Locks the directory, checks that it belongs to this node, and opens the log and the storage.
    ///
    /// # Errors
    /// `Locked`, `Foreign`, `Unidentified`, `BadIdentity`, `Store` or `Stored`. The last two name
    /// the object and the byte range. After an error nothing is open or locked.
    pub(crate) fn open(config: &RuntimeConfig) -> Result<Self, Error> {
        let NodeConfig {
            nodes,
            groups,
            replication,
            ..
        } = &config.node;
        let router = PlacementRouter::new(nodes, *groups, *replication)
            .map_err(|error| Error::Config(error.to_string()))?;
        let groups =
            Node::groups_of(&config.node).map_err(|error| Error::Config(error.to_string()))?;
        let directory = config.data_dir.as_path();
        let owner = Owner(OsEntropy.draw());
        let root = open_store(directory)?;
        lock(&root, directory, owner)?;
        let new_id = DirectoryId(OsEntropy.draw());
        let identity = Identity::claim(directory, &config.node, new_id)?;
        let map = kept_map::read(directory).map_err(|source| Error::Io {
            path: directory.to_path_buf(),
            source,
        })?;

        let path = directory.join(LOG);
        let store = open_store(&path)?;
        lock(&store, &path, owner)?;
        let wal =
            Self::open_log(Arc::new(store), config, owner).map_err(|source| Error::Stored {
                path: path.clone(),
                source,
            })?;
        let report = wal.report();
        for (object, start, end) in &report.ranges {
            let path = path.display();
            tracing::error!(%path, %object, start, end, "bytes of the log are corrupt; peers have them");
        }
        if !report.doubtful.is_empty() {
            let (path, groups) = (path.display(), report.doubtful.len());
            tracing::error!(
                %path,
                groups,
                "votes may be lost with the corrupt bytes: this node takes no part in these groups \
                 until the other replicas have replaced its replica, which needs a majority of all \
                 replicas"
            );
        }
        if report.uncertain_bytes > 0 {
            let bytes = report.uncertain_bytes;
            tracing::warn!(bytes, path = %path.display(), "a torn tail of the log was cut");
        }

        let path = directory.join(DATA);
        let store = open_store(&path)?;
        lock(&store, &path, owner)?;
        let storage = Self::open_storage(Arc::new(store), config, owner, &router)
            .map_err(|source| Error::Stored { path, source })?;
        let wal = Arc::new(wal);
        Ok(Self {
            log: Arc::clone(&wal) as Arc<dyn ReplicatedLog>,
            storage: Arc::new(storage),
            groups,
            identity,
            map,
            wal: Some(wal),
            directory: config.data_dir.clone(),
            _root: Some(root),
        })
    }

    fn open_log(
        store: Arc<dyn BlockStore>,
        config: &RuntimeConfig,
        owner: Owner,
    ) -> Result<WalLog, PortError> {
        let segment_bytes = config.storage.segment_bytes;
        let defaults = nori_wal::Options::default();
        let options = nori_wal::Options {
            segment_bytes,
            first_segment_bytes: defaults.first_segment_bytes.min(segment_bytes),
            owner: Some(owner),
            ..defaults
        };
        WalLog::open_replica(store, Arc::new(OsEntropy), options, config.node.replication)
    }

    fn open_storage(
        store: Arc<dyn BlockStore>,
        config: &RuntimeConfig,
        owner: Owner,
        router: &PlacementRouter,
    ) -> Result<LsmStorage, PortError> {
        let options = nori_lsm::Options {
            memtable_bytes: config.storage.memtable_bytes,
            cache_bytes: config.storage.cache_bytes,
            owner: Some(owner),
            ..nori_lsm::Options::default()
        };
        let placement = router.placement().clone();
        LsmStorage::open(
            store,
            Arc::new(SystemClock),
            Arc::new(OsEntropy),
            options,
            placement,
        )
    }

    /// Wraps the given log and storage without locking anything.
    #[cfg(test)]
    pub(crate) fn of(
        log: Arc<dyn ReplicatedLog>,
        storage: Arc<dyn Storage>,
        groups: Vec<GroupId>,
        directory: PathBuf,
    ) -> Self {
        Self {
            log,
            storage,
            groups,
            identity: Directory::default(),
            map: None,
            wal: None,
            directory,
            _root: None,
        }
    }

    /// Converts an error of the log or storage.
    pub(crate) fn failed(&self, source: PortError) -> Error {
        Error::Stored {
            path: self.directory.clone(),
            source,
        }
    }

    /// Returns a function that durably records whether the node founds the cluster or joins it.
    pub(crate) fn settle(&self, config: &NodeConfig) -> Settle {
        if self._root.is_none() {
            return Arc::new(|_| Ok(()));
        }
        let (path, config) = (self.directory.clone(), config.clone());
        let (log, storage) = (Arc::clone(&self.log), Arc::clone(&self.storage));
        Arc::new(move |directory| {
            Identity::settle(&path, &config, directory).map_err(|error| {
                let what = format!(
                    "{}: the identity cannot be written: {error}",
                    path.display()
                );
                PortError::new(PortErrorKind::Other, what)
            })?;
            let config = NodeConfig {
                directory: directory.clone(),
                ..config.clone()
            };
            begin(log.as_ref(), storage.as_ref(), &config)
        })
    }

    /// Returns a function that stores a newer map for the next start.
    pub(crate) fn store_map(&self) -> StoreMap {
        if self._root.is_none() {
            return Arc::new(|_| {});
        }
        let path = self.directory.clone();
        Arc::new(move |map| {
            if let Err(error) = kept_map::write(&path, map) {
                // The next start asks the peers listed in the configuration file.
                tracing::warn!(path = %path.display(), %error, "cannot store the cluster map");
            }
        })
    }

    /// Marks the log as cleanly closed and releases the directory.
    pub(crate) fn close(self) -> Result<(), Error> {
        match &self.wal {
            Some(wal) => wal.close().map_err(|source| self.failed(source)),
            None => Ok(()),
        }
    }
}

fn open_store(path: &Path) -> Result<DirStore, Error> {
    DirStore::open(path).map_err(|source| Error::Store {
        path: path.to_path_buf(),
        source,
    })
}

fn lock(store: &DirStore, path: &Path, owner: Owner) -> Result<(), Error> {
    store.acquire(owner).map_err(|source| match source {
        IoError {
            kind: IoErrorKind::Fenced,
            ..
        } => Error::Locked {
            path: path.to_path_buf(),
        },
        source => Error::Store {
            path: path.to_path_buf(),
            source,
        },
    })
}
