//! Decides when a connection closes without finishing its requests.

use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use super::ClientConnection;
use super::overflow::Excess;

/// Whether a socket has accepted bytes since the last look. Clones share it.
#[derive(Debug, Clone, Default)]
pub(super) struct Progress(Arc<AtomicBool>);

impl Progress {
    pub(super) fn note(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}

/// Completes when `connection` is evicted, has stayed above the limit for too long, or delays a stop.
pub(super) async fn cutoff(
    connection: &ClientConnection,
    excess: Option<&Excess>,
    stopped: watch::Receiver<bool>,
) {
    tokio::select! {
        () = connection.budget().evicted() => {}
        () = or_never(excess.map(Excess::expired)) => {}
        () = delays_stop(connection, stopped) => {}
    }
}

/// Completes when a stopping node waits for nothing but this client.
///
/// The stop ends a watch with a last message, which a stalled client never takes. Idle connections would stay
/// open too: a frozen client does not acknowledge HTTP/2's `GOAWAY`, and a Redis pool does not close its side.
///
/// A client without streams is never taken for stalled. A socket accepts bytes only when a third of its buffer
/// has drained, so even a steady reader can look stalled, and only a watcher can resume what it has lost.
async fn delays_stop(connection: &ClientConnection, mut stopped: watch::Receiver<bool>) {
    let _ = stopped.wait_for(|stop| *stop).await;
    let (budget, progress) = (connection.budget(), &connection.progress);
    sleep(STOP_GRACE / 2).await;
    progress.take();
    loop {
        sleep(STOP_GRACE / 2).await;
        // The budget sees only whole responses, and a large one can take seconds on a slow link.
        let is_stalled = !progress.take() && budget.stalled_for() >= STOP_GRACE / 2;
        if (is_stalled && budget.has_streamed()) || budget.is_idle() {
            return;
        }
    }
}

/// Awaits `future`, or never completes without one.
pub(super) async fn or_never(future: Option<impl Future<Output = ()>>) {
    match future {
        Some(future) => future.await,
        None => pending().await,
    }
}

/// How long a client of a stopping node has to begin reading its last responses.
const STOP_GRACE: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::pin::pin;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};
    use tokio::time::timeout;

    use super::*;
    use crate::connections::lingering::Unread;
    use crate::connections::places::Place;
    use crate::connections::tls;
    use crate::connections::unauthenticated::UnauthenticatedSlots;

    #[tokio::test]
    async fn a_stop_cuts_off_only_a_watcher_whose_socket_accepts_nothing() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let mut client = TcpStream::connect(address).await.unwrap();
        let (socket, _) = listener.accept().await.unwrap();
        let (slots, address) = (UnauthenticatedSlots::default(), Ipv4Addr::LOCALHOST.into());
        let connection = slots.connection(address, Place::default(), Arc::default());
        let unread = Unread::default();
        let mut socket = tls::open(socket, &unread, None, &connection).await.unwrap();
        let _response = connection.budget().charge_response(1 << 20);

        tokio::time::pause();
        let mut cutoff = pin!(cutoff(&connection, None, watch::channel(true).1));
        assert!(timeout(10 * STOP_GRACE, &mut cutoff).await.is_err());

        drop(connection.budget().open_stream().unwrap());
        for _ in 0..20 {
            socket.write_u8(0).await.unwrap();
            client.read_u8().await.unwrap();
            assert!(timeout(STOP_GRACE / 5, &mut cutoff).await.is_err());
        }
        assert!(timeout(2 * STOP_GRACE, cutoff).await.is_ok());
    }
}
