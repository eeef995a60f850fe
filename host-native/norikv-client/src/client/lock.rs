//! Locks, which also serve for leader elections.
//!
//! **Invariant: a client considers a lock lost before it expires in the cluster,** provided that
//! their clocks run at the same rate. The cluster starts the time to live when it receives a
//! renewal. The client starts it earlier, before it sends the renewal.

use std::time::Duration;

use bytes::Bytes;
use norikv_node::{Change, Consistency, Expect, WatchEvent};
use norikv_types::{ErrorKind, Version};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};

use super::name::Name;
use super::{Client, Expiry, Watch};
use crate::Error;

/// A lock that this client holds and renews. Dropping it releases the lock.
#[derive(Debug)]
pub struct Lock {
    version: Version,
    lost: watch::Receiver<bool>,
    /// Dropping this sender stops the renewals.
    give_up: oneshot::Sender<()>,
    keeper: JoinHandle<Result<(), Error>>,
}

/// Renews a lock in the background.
struct Keeper {
    client: Client,
    key: Vec<u8>,
    owner: Bytes,
    ttl: Duration,
    /// The version of the last renewal.
    version: Version,
    /// The earliest time at which the value expires.
    ends: Instant,
}

impl Client {
    /// Waits until the lock `key` is free and acquires it. While the lock is held, the key has the
    /// value `owner`. The lock can therefore be used for leader election: any client can read the
    /// key to find the leader. If this client fails, the lock becomes free after `ttl`.
    ///
    /// # Errors
    /// See [`put`](Self::put).
    pub async fn lock(
        &self,
        key: &[u8],
        owner: impl Into<Bytes>,
        ttl: Duration,
    ) -> Result<Lock, Error> {
        let owner = owner.into();
        loop {
            if let Some(lock) = self.try_lock(key, owner.clone(), ttl).await? {
                return Ok(lock);
            }
            self.until_free(key).await?;
        }
    }

    /// Like [`lock`](Self::lock), without waiting: `None` when the lock is held.
    ///
    /// # Errors
    /// See [`put`](Self::put).
    pub async fn try_lock(
        &self,
        key: &[u8],
        owner: impl Into<Bytes>,
        ttl: Duration,
    ) -> Result<Option<Lock>, Error> {
        let mut keeper = Keeper {
            client: self.clone(),
            key: key.to_vec(),
            owner: owner.into(),
            ttl,
            version: Version::default(),
            ends: Instant::now(),
        };
        match keeper.store(Expect::Absent, &Name::fresh()).await {
            Ok(()) => {}
            Err(Error::Refused(body)) if body.code == ErrorKind::PreconditionFailed => {
                return Ok(None);
            }
            Err(error) => return Err(error),
        }
        let version = keeper.version;
        let (give_up, given_up) = oneshot::channel();
        let (losing, lost) = watch::channel(false);
        Ok(Some(Lock {
            version,
            lost,
            give_up,
            keeper: tokio::spawn(keeper.keep(given_up, losing)),
        }))
    }

    /// Waits until the key was removed or has expired.
    async fn until_free(&self, key: &[u8]) -> Result<(), Error> {
        let mut watch = self.watch(key, "");
        // The watch has begun, so later removals are not missed.
        watch.next().await?;
        while let Some(held) = self.read(key, Consistency::Linearizable).await? {
            let ends = held.ttl.map(|ttl| Instant::now() + ttl);
            let removed = until_removed(&mut watch, key);
            match ends {
                Some(ends) => match timeout_at(ends, removed).await {
                    Ok(removed) => return removed,
                    Err(_ended_or_renewed) => {}
                },
                None => return removed.await,
            }
        }
        Ok(())
    }
}

async fn until_removed(watch: &mut Watch, key: &[u8]) -> Result<(), Error> {
    let removes = |event: &WatchEvent| event.key == key && event.change == Change::Delete;
    while !watch.next().await?.events.iter().any(removes) {}
    Ok(())
}

impl Lock {
    /// The version of the write that acquired the lock, for use as a fencing token. It is higher
    /// than the version of every earlier holder. To guard against a holder that has not yet noticed
    /// that it lost the lock, a service should remember the highest version and reject lower ones.
    #[must_use]
    pub const fn version(&self) -> Version {
        self.version
    }

    /// Waits until the lock is lost: it could not be renewed in time, or another client removed it.
    pub async fn lost(&mut self) {
        let _ended = self.lost.wait_for(|lost| *lost).await;
    }

    /// Releases the lock, and waits until the cluster has removed it.
    ///
    /// # Errors
    /// See [`put`](Client::put). The lock then expires by itself.
    pub async fn release(self) -> Result<(), Error> {
        drop(self.give_up);
        self.keeper.await.unwrap_or(Ok(()))
    }
}

impl Keeper {
    /// Renews the lock until it is given up or lost.
    async fn keep(
        mut self,
        mut given_up: oneshot::Receiver<()>,
        losing: watch::Sender<bool>,
    ) -> Result<(), Error> {
        loop {
            tokio::select! {
                _ = &mut given_up => break,
                () = sleep(self.ttl / 3) => {}
            }
            if timeout_at(self.ends, self.renew()).await != Ok(true) {
                losing.send_replace(true);
                return Ok(());
            }
        }
        let own = Expect::Version(self.version);
        match self.client.delete(&self.key, own).await {
            // It expired, or another client removed it.
            Err(Error::Refused(body)) if body.code == ErrorKind::PreconditionFailed => Ok(()),
            removed => removed.map(drop),
        }
    }

    /// Renews the lock, and returns whether it is still held. Retries until the cluster answers.
    async fn renew(&mut self) -> bool {
        let (own, name) = (Expect::Version(self.version), Name::fresh());
        loop {
            match self.store(own, &name).await {
                Ok(()) => return true,
                Err(Error::Refused(body)) if body.code == ErrorKind::PreconditionFailed => {
                    return false;
                }
                Err(_nobody_says) => sleep(self.client.config().backoff_max).await,
            }
        }
    }

    async fn store(&mut self, expect: Expect, name: &Name) -> Result<(), Error> {
        let sent = Instant::now();
        let (owner, expiry) = (self.owner.clone(), Expiry::After(self.ttl));
        let stored = (self.client).put_ending(&self.key, owner, expect, expiry, name.clone());
        self.version = stored.await?;
        self.ends = sent + self.ttl;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
