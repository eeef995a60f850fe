//! Records that transactions rename, mostly from one group to another.
//!
//! **Invariant: at every moment each parcel has exactly one of its two keys.** A count that sees
//! half of a rename finds another number, which no count of the bank's accounts could show.

use anyhow::{Context, Result};
use norikv_client::{Client, Consistency, Error, KeyRange, StepExpiry, Txn, TxnStep, Write};
use norikv_types::Prng;

use crate::violation::Violation;

pub(super) async fn create(client: &Client) -> Result<()> {
    let puts = Vec::from_iter((0..PARCELS).map(|number| Write::put(key(0, number), "")));
    client.batch(puts).await.context("creating the parcels")?;
    Ok(())
}

/// Gives a random parcel one of its keys. That keeps the invariant whichever key it had.
pub(super) async fn rename(client: &Client, prng: &mut Prng) -> Result<(), Error> {
    let (side, number) = (prng.below(2), prng.below(PARCELS));
    let steps = vec![
        TxnStep::delete(key(1 - side, number)),
        TxnStep::put(key(side, number), "", StepExpiry::Never),
    ];
    client.execute(&Txn::new(steps)).await.map(drop)
}

/// Counts the parcels, and checks the invariant.
pub(super) async fn count(client: &Client) -> Result<Result<(), Violation>, Error> {
    let count = client
        .count(&KeyRange::prefix(PREFIX), Consistency::Linearizable)
        .await?;
    if count == PARCELS {
        return Ok(Ok(()));
    }
    let seen = format!("a count has {count} of {PARCELS} parcels");
    Ok(Err(Violation::NotAtomic { seen }))
}

fn key(side: u64, number: u64) -> String {
    format!("{PREFIX}{side}/{number:03}")
}

const PREFIX: &str = "parcel/";
const PARCELS: u64 = 200;
