//! Accounts in several groups, and transfers between them.
//!
//! **Invariant: at every moment the balances add up to the same total, and none is negative.** A
//! reader that sees half of a transfer finds another total.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use futures::future::try_join_all;
use norikv_client::{Client, Consistency, Error, Expect, Item, Relation, Test, Txn, TxnStep};
use norikv_placement::{Placement, shard_of};
use norikv_types::{Applied, Prng};
use tokio::process::Command;

use crate::cluster::run_checked;
use crate::redis::{Connection, Failure};
use crate::violation::Violation;

/// The prefix of the accounts, and of no other key.
pub(crate) const PREFIX: &str = "bank/";

/// The values of the accounts as one reader saw them, in key order.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Balances(Vec<Bytes>);

/// A client that makes one transfer at a time.
///
/// Each transfer also increments the teller's own counter. The total cannot show a transfer that
/// was lost or applied twice, but the counter does.
#[derive(Debug)]
pub(crate) struct Teller {
    client: Client,
    placement: Placement,
    prng: Prng,
    counter: String,
    committed: i64,
    /// Transfers without a response. Each may take effect at any later time.
    unknown: i64,
}

/// How a transfer ended.
#[derive(Debug)]
pub(crate) enum Transfer<E = Error> {
    Committed {
        across_groups: bool,
    },
    /// The balance was too low.
    Declined,
    Failed(E),
}

/// What a transfer should move.
struct Order {
    from: String,
    to: String,
    amount: i64,
    across_groups: bool,
}

/// Gives each account its first balance. Plain puts work at every cluster version.
pub(crate) async fn open(client: &Client) -> Result<()> {
    let puts = accounts().map(|account| async move {
        let put = client.put(account.as_bytes(), FIRST_BALANCE.to_string(), Expect::Any);
        put.await
    });
    try_join_all(puts).await.context("opening the accounts")?;
    Ok(())
}

/// Deletes the accounts.
pub(crate) async fn close(client: &Client) -> Result<()> {
    let deletes = accounts()
        .map(|account| async move { client.delete(account.as_bytes(), Expect::Any).await });
    let deleted = try_join_all(deletes).await;
    deleted.context("deleting the accounts")?;
    Ok(())
}

/// Reads all accounts in one transaction.
pub(crate) async fn read(client: &Client) -> Result<Balances, Error> {
    let gets = Txn::new(accounts().map(TxnStep::get).collect());
    let results = client.execute(&gets).await?.results.into_iter();
    Ok(Balances(results.filter_map(|got| got.value).collect()))
}

/// Reads all accounts in one script, at the Redis port `node`.
pub(crate) async fn read_by_script(node: SocketAddr) -> Result<Balances, Failure> {
    let keys = accounts().collect();
    let mut connection = Connection::open(node).await?;
    let values = connection.eval(READ_SCRIPT, keys, Vec::new()).await?;
    Ok(Balances(values.into_iter().map(Bytes::from).collect()))
}

/// Reads all accounts by a snapshot scan.
pub(crate) async fn snapshot(client: &Client) -> Result<Balances, Error> {
    client.snapshot(PREFIX.as_bytes()).await.map(Balances::of)
}

/// Reads all accounts by a scan of several pages, slowly enough that faults fall between them.
pub(crate) async fn scan(client: &Client) -> Result<Balances, Error> {
    let mut scan = client.scan_all(PREFIX.as_bytes(), Consistency::Linearizable);
    let mut items = Vec::new();
    while let Some(page) = scan.next(PAGE_ACCOUNTS).await? {
        items.extend(page);
        tokio::time::sleep(PAGE_INTERVAL).await;
    }
    Ok(Balances::of(items))
}

/// Reads all accounts by one get.
pub(crate) async fn get_many(client: &Client) -> Result<Balances, Error> {
    let keys = Vec::from_iter(accounts());
    let items = client.get_many(&keys, Consistency::Linearizable).await?;
    Ok(Balances::of(items.into_iter().flatten().collect()))
}

/// Reads all accounts by `export` of the command line `binary`.
pub(crate) async fn export(binary: &Path, endpoints: &[String]) -> Result<Balances> {
    let mut command = Command::new(binary);
    command.args([
        "--endpoint",
        &endpoints.join(","),
        "export",
        "--prefix",
        PREFIX,
    ]);
    let printed = String::from_utf8(run_checked(&mut command).await?)?;
    let values = printed
        .lines()
        .map(|line| line.split_once('\t').map_or(line, |(_, value)| value));
    Ok(Balances(
        values.map(|value| value.to_owned().into()).collect(),
    ))
}

impl Balances {
    /// The balances before any transfer.
    pub(crate) fn first() -> Self {
        let balances = accounts().map(|_| FIRST_BALANCE.to_string().into());
        Self(balances.collect())
    }

    /// The balances in a scan of [`PREFIX`].
    pub(crate) fn of(items: Vec<Item>) -> Self {
        Self(items.into_iter().map(|item| item.value).collect())
    }

    /// Checks the invariant. `reader` names what saw these balances.
    pub(crate) fn check(&self, reader: &str) -> Result<(), Violation> {
        let balances = self.0.iter().map(|value| number(value));
        let total: Option<i64> = balances.map(|it| it.filter(|it| *it >= 0)).sum();
        let expected = FIRST_BALANCE * i64::from(ACCOUNTS);
        if self.0.len() == usize::from(ACCOUNTS) && total == Some(expected) {
            return Ok(());
        }
        let seen = format!(
            "{reader} has {self}; expected {ACCOUNTS} balances, none negative, with the total \
             {expected}"
        );
        Err(Violation::NotAtomic { seen })
    }
}

impl std::fmt::Display for Balances {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let values = self.0.iter().map(|value| String::from_utf8_lossy(value));
        write!(f, "[{}]", Vec::from_iter(values).join(", "))
    }
}

impl Teller {
    /// No two tellers of a cluster may have the same `number`.
    pub(crate) fn new(number: u64, seed: u64, client: Client, placement: Placement) -> Self {
        Self {
            client,
            placement,
            prng: Prng::new(seed),
            counter: format!("teller/{number}"),
            committed: 0,
            unknown: 0,
        }
    }

    /// Moves a random amount between two random accounts, if the first has that much.
    pub(crate) async fn transfer(&mut self) -> Result<Transfer, Violation> {
        let Order {
            from,
            to,
            amount,
            across_groups,
        } = self.draw();
        let steps = vec![
            TxnStep::increment(from.clone(), -amount),
            TxnStep::increment(to, amount),
            TxnStep::increment(self.counter.clone(), 1),
        ];
        let txn = Txn::new(steps).when(from, Test::Number(Relation::GreaterOrEqual, amount));
        match self.client.execute(&txn).await {
            Ok(executed) if executed.succeeded => {
                let counted = executed.results.last().and_then(|it| it.value.as_deref());
                self.count(counted.and_then(number))?;
                Ok(Transfer::Committed { across_groups })
            }
            Ok(_) => Ok(Transfer::Declined),
            Err(error) => {
                self.unknown += i64::from(error.applied() != Applied::No);
                Ok(Transfer::Failed(error))
            }
        }
    }

    /// Like [`Self::transfer`], but by a script at the Redis port `node`.
    pub(crate) async fn transfer_by_script(
        &mut self,
        node: SocketAddr,
    ) -> Result<Transfer<Failure>, Violation> {
        let Order {
            from,
            to,
            amount,
            across_groups,
        } = self.draw();
        let mut connection = match Connection::open(node).await {
            Ok(connection) => connection,
            Err(failure) => return Ok(Transfer::Failed(failure)),
        };
        let keys = vec![from, to, self.counter.clone()];
        let arguments = vec![amount.to_string()];
        match connection.eval(TRANSFER_SCRIPT, keys, arguments).await {
            Ok(reply) => {
                let Some(counted) = reply.first() else {
                    return Ok(Transfer::Declined);
                };
                self.count(counted.parse().ok())?;
                Ok(Transfer::Committed { across_groups })
            }
            Err(failure) => {
                self.unknown += i64::from(!matches!(failure, Failure::Rejected(_)));
                Ok(Transfer::Failed(failure))
            }
        }
    }

    fn draw(&mut self) -> Order {
        let count = u64::from(ACCOUNTS);
        let from = self.prng.below(count);
        let to = (from + 1 + self.prng.below(count - 1)) % count;
        let (from, to) = (account(from), account(to));
        let amount = 1 + self.prng.below(AMOUNT_MAX).cast_signed();
        let group = |key: &str| self.placement.group_of(shard_of(key.as_bytes()));
        let across_groups = group(&from) != group(&to);
        Order {
            from,
            to,
            amount,
            across_groups,
        }
    }

    /// Counts a committed transfer, after which the cluster's counter was `counted`.
    fn count(&mut self, counted: Option<i64>) -> Result<(), Violation> {
        self.committed += 1;
        let possible = self.committed..=self.committed + self.unknown;
        if counted.is_some_and(|counted| possible.contains(&counted)) {
            return Ok(());
        }
        let seen = format!(
            "{} is {counted:?} after {} committed transfers and {} without a response",
            self.counter, self.committed, self.unknown
        );
        Err(Violation::NotAtomic { seen })
    }
}

fn accounts() -> impl Iterator<Item = String> {
    (0..u64::from(ACCOUNTS)).map(account)
}

fn account(number: u64) -> String {
    format!("{PREFIX}{number:02}")
}

fn number(value: &[u8]) -> Option<i64> {
    str::from_utf8(value).ok()?.parse().ok()
}

const ACCOUNTS: u8 = 20;
const PAGE_ACCOUNTS: u32 = 3;
const PAGE_INTERVAL: Duration = Duration::from_millis(50);
const FIRST_BALANCE: i64 = 100;
/// High enough that accounts run empty, so that the comparison matters.
const AMOUNT_MAX: u64 = 30;
/// Returns the teller's counter, or nothing if the balance is too low.
const TRANSFER_SCRIPT: &str = "
local balance, amount = tonumber(redis.call('GET', KEYS[1])), tonumber(ARGV[1])
if balance < amount then return {} end
redis.call('SET', KEYS[1], balance - amount)
redis.call('SET', KEYS[2], tonumber(redis.call('GET', KEYS[2])) + amount)
return {redis.call('INCR', KEYS[3])}";
const READ_SCRIPT: &str = "
local balances = {}
for i, key in ipairs(KEYS) do balances[i] = redis.call('GET', key) end
return balances";

#[cfg(test)]
mod tests;
