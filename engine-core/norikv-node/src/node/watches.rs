//! Carries out the effects of watches.

use norikv_protocol::{Answer, Failure};
use norikv_types::{Applied, GroupId};

use super::Node;
use crate::base::ids::{PendingId, WatchId};
use crate::response::Response;
use crate::serving::watches;
use crate::serving::watches::{Watch, WatchEffect};

impl Node {
    pub(super) fn start_watch(&mut self, watch: Watch) {
        let (id, effect) = self.watches.register(&mut self.cx, &self.replicas, watch);
        self.run_watch(id, effect);
        let effect = self.watches.poll(&mut self.cx, &self.replicas, id);
        self.run_watch(id, effect);
    }

    pub(super) fn watch_for_peer(&mut self, id: PendingId) {
        if let Some(pending) = self.requests.table().get(id)
            && let Some(watch) = Watch::of_peer(&self.cx, id, pending)
        {
            self.start_watch(watch);
        }
    }

    /// Makes watches read a local group again.
    pub(super) fn wake_watches(&mut self, ids: impl IntoIterator<Item = WatchId>, group: GroupId) {
        for id in ids {
            let effect = self.watches.wake(&mut self.cx, &self.replicas, id, group);
            self.run_watch(id, effect);
        }
    }

    pub(super) fn handle_remote_watch_answer(
        &mut self,
        id: WatchId,
        group: GroupId,
        result: Result<Answer, Failure>,
    ) {
        let asks_again = watches::is_quiet(&result);
        let effect =
            self.watches
                .handle_remote_answer(&mut self.cx, &self.replicas, (id, group), result);
        self.run_watch(id, effect);
        if asks_again {
            self.watch_remotely(id, group);
        }
    }

    pub(super) fn expire_watches(&mut self) {
        while let Some(id) = self.watches.expired(self.cx.now) {
            let effect = self.watches.expire(&mut self.cx, &self.replicas, id);
            self.run_watch(id, effect);
        }
    }

    pub(super) fn fail_watches(&mut self) {
        for id in self.watches.ids() {
            let failure = self.final_failure(Applied::No);
            let effect = self.watches.end(&mut self.cx, id, Err(failure));
            self.run_watch(id, effect);
        }
    }

    pub(super) fn run_watch(&mut self, id: WatchId, effect: Option<WatchEffect>) {
        match effect {
            Some(WatchEffect::AskRemotely(groups)) => {
                for group in groups {
                    self.watch_remotely(id, group);
                }
            }
            Some(WatchEffect::Finish(request, result)) => {
                self.finish(request, result.map(Response::Answer));
            }
            None => {}
        }
    }

    fn watch_remotely(&mut self, id: WatchId, group: GroupId) {
        let request = self.watches.ask_remotely(&self.cx, id, group);
        self.start(request);
    }
}
