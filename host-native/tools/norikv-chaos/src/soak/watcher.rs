//! Mirrors a prefix with a scan and a watch, and checks the mirror against the ledger.
//!
//! **Invariant: the mirror is checked only after it has reached the log positions of a linearizable
//! scan.** It is then a valid result of a read that began just before that scan.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use norikv_api::cursor;
use norikv_client::{Change, Consistency, Error, Watch, Watched};
use norikv_types::ErrorKind;
use tokio::time::{sleep, timeout, timeout_at};

use super::clients::{Clients, GIVE_UP, PAGE_ITEMS, RETRY_DELAY, is_transient, mismatch};
use super::ledger::{Contents, Read};
use super::values::ValueId;
use super::workloads::Never;

struct Mirror<'a> {
    clients: &'a Clients,
    prefix: &'a str,
    watch: Watch,
    contents: Contents,
    /// The puts that the watch has delivered.
    puts: BTreeSet<ValueId>,
}

/// Watches `prefix`, whose workload deletes only keys that exist.
pub(super) async fn run(clients: Arc<Clients>, prefix: &'static str) -> Never {
    let mut last_check = Instant::now();
    loop {
        let Err(error) = mirror(&clients, prefix, &mut last_check).await;
        // Nodes lose their history when they restart, and all endpoints are replaced in time.
        let may_rescan = error.downcast_ref().is_some_and(|error| match error {
            Error::Refused(body) if body.code == ErrorKind::Compacted => true,
            other => is_transient(other),
        });
        if !may_rescan || last_check.elapsed() > GIVE_UP {
            return Err(error.context(format!("watching {prefix}")));
        }
        clients.count("watches restarted with a scan");
        sleep(RETRY_DELAY).await;
    }
}

async fn mirror(clients: &Clients, prefix: &str, last_check: &mut Instant) -> Never {
    let mut scan = (clients.client()).scan_all(prefix.as_bytes(), Consistency::Linearizable);
    let mut contents = Contents::new();
    while let Some(items) = scan.next(PAGE_ITEMS).await? {
        clients.append(&mut contents, &items)?;
    }
    let mut mirror = Mirror {
        clients,
        prefix,
        watch: scan.watch(),
        contents,
        puts: BTreeSet::new(),
    };
    let mut previous = clients.begin_read(prefix);
    loop {
        let deadline = tokio::time::Instant::now() + CHECK_INTERVAL;
        while let Ok(watched) = timeout_at(deadline, mirror.watch.next()).await {
            mirror.apply(&watched?)?;
        }
        let read = clients.begin_read(prefix);
        timeout(GIVE_UP, mirror.catch_up()).await??;
        mirror.check(&previous, &read)?;
        (previous, *last_check) = (read, Instant::now());
        clients.count("watch checks");
    }
}

impl Mirror<'_> {
    /// Applies events up to the current position of every group.
    async fn catch_up(&mut self) -> Result<()> {
        let (client, prefix) = (self.clients.client(), self.prefix.as_bytes());
        let page = client.scan(prefix, None, 1, Consistency::PerGroup);
        let target = page.await?.cursor;
        loop {
            let watched = self.watch.next_until(&target).await?;
            self.apply(&watched)?;
            let reached = cursor::parse(&watched.cursor).map_err(anyhow::Error::msg)?;
            if (target.iter()).all(|(group, end)| cursor::index_of(&reached, *group) >= Some(*end))
            {
                return Ok(());
            }
        }
    }

    fn apply(&mut self, watched: &Watched) -> Result<()> {
        for event in &watched.events {
            let key = String::from_utf8_lossy(&event.key);
            if let Change::Put { value, .. } = &event.change {
                let (owned_key, id) = self.clients.decode(&event.key, value)?;
                ensure!(
                    self.puts.insert(id),
                    mismatch(format!("a watch delivered {id:?} of {key} twice"))
                );
                self.contents.insert(owned_key, id);
            } else {
                ensure!(
                    self.contents.remove(&*key).is_some(),
                    mismatch(format!("a watch delivered a delete of {key} without a put"))
                );
            }
            self.clients.count("watch events");
        }
        Ok(())
    }

    fn check(&self, previous: &Read, read: &Read) -> Result<()> {
        // The contents alone would not show that both a put and its delete were lost.
        let puts = self.clients.ledger.lock().puts_between(previous, read);
        for (key, id) in puts {
            ensure!(
                self.puts.contains(&id),
                mismatch(format!("a watch missed {id:?} of {key}"))
            );
        }
        self.clients.check("a watch's mirror", read, &self.contents)
    }
}

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
