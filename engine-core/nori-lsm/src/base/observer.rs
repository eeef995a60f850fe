//! Passes what happens in a store on to its metrics and to `tracing`.
//!
//! **Invariant: observing never changes what the store does.** The metrics are behind a trait
//! object that only `set_meter` creates, so the linker removes them from programs that do not call
//! it. Reads and ordinary writes observe nothing.

use alloc::sync::Arc;
use core::fmt::Debug;
use core::time::Duration;

use nori_env::sync::Mutex;

use crate::Error;
use crate::base::event::Event;
#[cfg(all(feature = "tracing", any(unix, windows)))]
use crate::base::trace::Tracer;

/// The receivers of a store's observations.
#[derive(Debug)]
pub(crate) struct Observer {
    pub(crate) recorder: Mutex<Option<Arc<dyn Recorder>>>,
    #[cfg(all(feature = "tracing", any(unix, windows)))]
    pub(crate) tracer: Tracer,
}

/// Something that an operator may want to know.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Observation<'a> {
    Event(&'a Event),
    /// The live tables changed, or the store was closed.
    Changed,
    /// A write was rejected because it would have stalled.
    Rejected,
    /// A stall ended after this long.
    Stalled(Duration),
    /// A write was delayed this long to avoid a stall.
    Delayed(Duration),
    /// A file is corrupt. The same file may be reported again.
    Corrupt(&'a Error),
}

/// Turns observations into metrics.
pub(crate) trait Recorder: Debug + Send + Sync {
    /// The caller may hold any lock of the store, except that of the current view.
    fn record(&self, observation: Observation<'_>);
}

impl Observer {
    /// `directory` is the path of the store, if it has one.
    #[cfg_attr(
        not(all(feature = "tracing", any(unix, windows))),
        expect(unused_variables, reason = "only traced events name it")
    )]
    pub(crate) fn new(directory: Option<&[u8]>) -> Self {
        Self {
            recorder: Mutex::default(),
            #[cfg(all(feature = "tracing", any(unix, windows)))]
            tracer: Tracer::new(directory),
        }
    }

    pub(crate) fn observe(&self, observation: Observation<'_>) {
        #[cfg(all(feature = "tracing", any(unix, windows)))]
        self.tracer.trace(observation);
        let recorder = self.recorder.lock().clone();
        if let Some(recorder) = recorder {
            recorder.record(observation);
        }
    }

    pub(crate) fn has_meter(&self) -> bool {
        self.recorder.lock().is_some()
    }
}
