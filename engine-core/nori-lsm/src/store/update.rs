//! Retries a transaction until it commits.

use core::time::Duration;

use crate::{Error, Lsm, Transaction};

impl Lsm {
    /// Runs `body` in a transaction and commits it, retrying on conflicts. `body` may run several
    /// times, so it should have no side effects.
    ///
    /// After four conflicts, the call reserves the keys that `body` has read, so that a busy writer
    /// cannot starve it. Other writes to those keys then wait until the call returns. Each of them
    /// waits at most one second plus four times the duration of the fourth attempt, so `body`
    /// cannot deadlock with a writer. Reads, and writes to other keys, do not wait.
    ///
    /// # Errors
    /// An error from `body`, which aborts the transaction without writing anything, or any error
    /// from [`Transaction::commit`].
    ///
    /// A commit conflict is returned as [`Error::Conflict`] only after 64 attempts in which a value
    /// that `body` had read expired before the commit. A reservation cannot prevent expiry. To
    /// avoid this, read fewer expiring values, or read them through [`Transaction::snapshot`].
    pub fn update<T, E: From<Error>>(
        &self,
        mut body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<T, E> {
        let (clock, reservations) = (&self.engine.context.clock, &self.engine.writer.reservations);
        let mut reservation = None;
        let (mut attempts, mut expired_attempts) = (0, 0);
        loop {
            attempts += 1;
            // Early attempts pay neither for the clock nor for a copy of their reads.
            let began = (attempts >= OPTIMISTIC_ATTEMPTS).then(|| clock.now());
            let mut transaction = self.transaction();
            let result = body(&mut transaction)?;
            let starving = began.map(|began| (began, transaction.reads().clone()));
            let expires_at = transaction.expires_at();
            match transaction.commit_with(reservation.as_ref()) {
                Err(Error::Conflict) => {}
                committed => return Ok(committed.map(|_| result)?),
            }
            if expires_at.is_some_and(|at| at <= self.engine.current.now()) {
                expired_attempts += 1;
                if expired_attempts == EXPIRED_ATTEMPTS_MAX {
                    return Err(Error::Conflict.into());
                }
            }
            if let Some((began, reads)) = starving {
                let timeout = WAIT_MIN + clock.now().since(began) * 4;
                reservation
                    .get_or_insert_with(|| reservations.begin(timeout))
                    .extend(reads);
            }
        }
    }
}

/// Attempts without a reservation.
const OPTIMISTIC_ATTEMPTS: u64 = 4;
/// Attempts that may fail because a value expired. A body that is slower than the interval between
/// expiries would otherwise run forever.
const EXPIRED_ATTEMPTS_MAX: u64 = 64;
/// The part of a reservation's timeout that covers a slow sync or a preempted thread.
const WAIT_MIN: Duration = Duration::from_secs(1);
