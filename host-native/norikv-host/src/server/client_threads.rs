//! Decides which threads serve the connections of clients.

use std::io;
use std::num::NonZeroUsize;

use norikv_runtime::RuntimeHandle;
use tokio::runtime::{Builder, Handle};

use crate::owned_runtime::OwnedRuntime;

/// The threads for clients. Dropping this drops their connections.
pub(super) struct ClientThreads {
    handle: Handle,
    /// `None` if the node's thread serves the clients.
    _runtime: Option<OwnedRuntime>,
}

impl ClientThreads {
    /// Starts the `configured` number of threads, or as many as suit this machine.
    pub(super) fn start(configured: Option<u8>, node: &RuntimeHandle) -> io::Result<Self> {
        let runtime = match configured.map_or_else(default_threads, usize::from) {
            0 => None,
            threads => {
                let mut builder = Builder::new_multi_thread();
                builder.worker_threads(threads).thread_name("norikv-client");
                Some(OwnedRuntime::new(builder.enable_all().build()?))
            }
        };
        let handle = runtime
            .as_ref()
            .map_or_else(|| node.executor(), OwnedRuntime::handle);
        Ok(Self {
            handle: handle.clone(),
            _runtime: runtime,
        })
    }

    pub(super) const fn handle(&self) -> &Handle {
        &self.handle
    }
}

/// The default number of client threads. With two processors, the node and its log use one each,
/// and a third thread would only add handoffs between threads.
pub(super) fn default_threads() -> usize {
    let processors = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    if processors <= 2 { 0 } else { processors - 1 }
}
