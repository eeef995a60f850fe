//! Clients that hold a lease with a key. Some renew it in time, some abandon it, and some renew it just
//! when the leader is about to end it.

use core::time::Duration;

use norikv_protocol::namespace::{Action, LeaseId, Name, Reply, Request, Response, Write};
use norikv_types::Mono;

use super::draw::Draw;

#[derive(Debug)]
pub(super) struct Holder {
    name: Name,
    next: Next,
    /// `None` while a request is in flight.
    ready_at: Option<Mono>,
}

#[derive(Debug, Clone, Copy)]
enum Next {
    Grant,
    Attach(LeaseId, Mono),
    Renew(LeaseId),
}

impl Holder {
    pub(super) fn new(name: &Name) -> Self {
        Self {
            name: name.clone(),
            next: Next::Grant,
            ready_at: Some(Mono::ZERO),
        }
    }

    pub(super) fn lease_in(&self, name: &Name) -> Option<LeaseId> {
        match self.next {
            Next::Attach(lease, _) | Next::Renew(lease) if self.name == *name => Some(lease),
            _ => None,
        }
    }

    pub(super) fn poll(&mut self, now: Mono, draw: &mut Draw) -> Option<Request> {
        self.ready_at.take_if(|at| *at <= now)?;
        let action = match self.next {
            Next::Grant => Action::Write(Write::Grant { lease: 0, ttl: 2 }),
            Next::Attach(lease, _) => draw.put_with(lease),
            Next::Renew(lease) => Action::Renew([lease].into()),
        };
        Some(Request::new(self.name.clone(), action))
    }

    pub(super) fn handle_response(
        &mut self,
        now: Mono,
        response: Option<Response>,
        draw: &mut Draw,
    ) {
        let after_ms = |ms| now + Duration::from_millis(ms);
        let renewal_at = |draw: &mut Draw| match draw.below(3) {
            0 => after_ms(TTL_MS / 3),
            _ => after_ms(TTL_MS + draw.below(300)),
        };
        let (next, at) = match (self.next, response.map(|response| response.result)) {
            (_, Some(Ok(Reply::Granted { lease, .. }))) => {
                (Next::Attach(lease, renewal_at(draw)), now)
            }
            (Next::Attach(lease, at), _) => (Next::Renew(lease), at),
            (Next::Renew(_), Some(Ok(Reply::Renewed(ttls))))
                if ttls != [None] && !draw.one_in(8) =>
            {
                (self.next, renewal_at(draw))
            }
            (Next::Renew(_), None) => (self.next, after_ms(100)),
            _ => (Next::Grant, after_ms(draw.below(500))),
        };
        (self.next, self.ready_at) = (next, Some(at));
    }
}

const TTL_MS: u64 = 2_000;
