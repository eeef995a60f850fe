use alloc::vec::Vec;
use core::time::Duration;

use norikv_types::Mono;

use super::{BURST, RateLimiter};
use crate::SessionId;

const CHUNK: u32 = 1_000;
const RATE: u64 = 100_000;

#[test]
fn transfers_take_turns_and_keep_to_the_rate() {
    let transfers = [1, 2, 3].map(SessionId);
    let mut rate_limiter = RateLimiter::default();
    let begin = Mono::ZERO + Duration::from_secs(60);
    let seconds = 2;
    let (mut now, mut turns) = (begin, Vec::new());
    while now < begin + Duration::from_secs(seconds) {
        transfers
            .into_iter()
            .for_each(|session| rate_limiter.enter(session));
        match rate_limiter.turn(now) {
            Some(session) => {
                turns.push(session);
                rate_limiter.count(now, CHUNK, RATE);
            }
            None => now = rate_limiter.poll_timeout().expect("transfers wait"),
        }
    }
    let bytes = turns.len() as u64 * u64::from(CHUNK);
    let burst = u64::from(BURST.subsec_millis()) * RATE / 1_000;
    let most = seconds * RATE + burst + u64::from(CHUNK);
    assert!((seconds * RATE..=most).contains(&bytes), "{bytes}");
    let in_turn = transfers.into_iter().cycle();
    assert!(
        turns
            .into_iter()
            .zip(in_turn)
            .all(|(one, next)| one == next)
    );
}
