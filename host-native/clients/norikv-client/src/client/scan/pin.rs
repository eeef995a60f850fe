//! Keeps the snapshot of an open scan on the nodes.
//!
//! **Invariant: no result depends on a renewal or a release.** Their errors are ignored: the next
//! page reports a lost snapshot, and the nodes drop an abandoned one after a minute.

use std::time::Duration;

use hyper::Method;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::client::{Call, Client};

/// A task that renews a snapshot. Dropping this makes it release the snapshot and end.
#[derive(Debug)]
pub(super) struct Pin {
    /// The cursor of the latest page, which names the snapshot.
    cursor: watch::Sender<String>,
    task: JoinHandle<()>,
}

impl Pin {
    pub(super) fn new(client: &Client, cursor: String) -> Self {
        let (cursor, cursors) = watch::channel(cursor);
        let task = tokio::spawn(renew_until_dropped(client.clone(), cursors));
        Self { cursor, task }
    }

    /// Notes a page, which has renewed the snapshot.
    pub(super) fn advance(&self, cursor: String) {
        self.cursor.send_replace(cursor);
    }

    /// Stops renewing after the last page. The nodes then drop the snapshot by themselves.
    pub(super) fn finish(self) {
        self.task.abort();
    }

    /// Releases the snapshot, and waits briefly for the response.
    pub(super) async fn release(self) {
        drop(self.cursor);
        let _elapsed = timeout(RELEASE_WAIT, self.task).await;
    }
}

async fn renew_until_dropped(client: Client, mut cursors: watch::Receiver<String>) {
    loop {
        let cursor = cursors.borrow_and_update().clone();
        let renew = async {
            sleep(RENEWAL_INTERVAL).await;
            send(&client, Method::PUT, &cursor).await;
        };
        tokio::select! {
            () = renew => {}
            changed = cursors.changed() => if changed.is_err() {
                return send(&client, Method::DELETE, &cursor).await;
            }
        }
    }
}

async fn send(client: &Client, method: Method, cursor: &str) {
    let mut call = Call::get(format!("/snapshot?cursor={cursor}"));
    call.method = method;
    let _best_effort = client.call(&call).await;
}

/// A snapshot lasts a minute, so it survives several lost renewals.
const RENEWAL_INTERVAL: Duration = Duration::from_millis(if cfg!(test) { 500 } else { 10_000 });
const RELEASE_WAIT: Duration = Duration::from_millis(200);
