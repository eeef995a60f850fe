//! The program of the README. Its arguments are the addresses of a cluster's nodes.
#![expect(clippy::print_stdout, reason = "a program for a terminal")]

use std::time::Duration;
use std::{env, fs};

use norikv_client::{
    BearerToken, Client, Config, Consistency, DeleteOptions, DeleteRangeOptions, Error, Expect,
    Expiry, KeyRange, Listing, PutOptions, Relation, Security, Test, Txn, TxnStep, Write,
};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let endpoints = env::args().skip(1); // such as 10.0.0.1:7000 10.0.0.2:7000
    let variable = |name| env::var(name).map_err(|why| format!("{name}: {why}"));
    let authority = fs::read_to_string(variable("NORIKV_CA")?)?;
    let token = BearerToken::parse(&variable("NORIKV_TOKEN")?)?;
    let security = Security::trusting(&authority)?.with_token(token);
    // For `norikv dev`, `Client::new(config)` is enough.
    let client = Client::secured(Config::new(endpoints), security);

    let version = client.put(b"hello", "world", Expect::Any).await?;
    let found = client.get(b"hello", Consistency::Linearizable).await?;
    assert_eq!(found, Some(("world".into(), version)));

    let options = PutOptions::from(Expect::Any).with_expiry(Expiry::After(Duration::from_secs(30)));
    client.put_with(b"session:7", "ada", options).await?;

    let (visits, _) = client.increment(b"visits", 1).await?;
    println!("{visits} visits");

    // A transfer between any two keys is one request.
    client.put(b"account/alice", "100", Expect::Any).await?;
    let debit = TxnStep::increment("account/alice", -10);
    let transfer = Txn::new(vec![debit, TxnStep::increment("account/bob", 10)])
        .when("account/alice", Test::Number(Relation::GreaterOrEqual, 10));
    assert!(client.execute(&transfer).await?.succeeded);

    // Read, decide and write. The closure runs again if a key that it read has changed.
    let archived = client.run(async |tx| {
        if let Some(balance) = tx.get(b"account/bob").await? {
            tx.put(b"archive/bob", balance);
            tx.delete(b"account/bob");
        }
        Ok::<_, Error>(())
    });
    archived.await?;

    // Linearizable reads of several keys show one point in time. These two do so on older clusters too.
    let found = client.get_atomic(&["account/bob", "archive/bob"]).await?;
    assert!(found[0].is_none() && found[1].is_some());
    println!("{} accounts", client.snapshot(b"account/").await?.len());

    // A batch can span groups. Writes to one group share log entries; each has its own result.
    let writes = vec![Write::put("user:1", "ada"), Write::delete("user:2")];
    for answer in client.batch(writes).await? {
        println!("version {}", answer?);
    }

    // A scan, then a watch from the scan's position. The watch reports each later change once.
    let mut scan = client.scan_all(b"user:", Consistency::Follower);
    while let Some(items) = scan.next(1_000).await? {
        println!("{} users", items.len());
    }
    client.put(b"user:3", "eve", Expect::Any).await?;
    // The watch moves to another node if its node fails. `client.watch(b"user:", &cursor)` resumes it.
    let mut watch = scan.watch();
    let watched = watch.next().await?;
    println!("{} events, then {}", watched.events.len(), watched.cursor);

    // Ranges: list one level of a tree, count, and delete.
    let mut listing = Listing::default();
    listing.delimiter = Some(":".into());
    let scan = client.scan_all(b"user", Consistency::Lease);
    println!("{:?}", scan.with_listing(listing).next(100).await?);
    client.put(b"tour/cache/1", "", Expect::Any).await?;
    let (cache, options) = (KeyRange::prefix("tour/"), DeleteRangeOptions::default());
    let count = client.count(&cache, Consistency::Lease).await?;
    assert_eq!(client.delete_range(&cache, options).await?.keys, count);

    // Change a TTL, and wait for the expiry event.
    let mut watch = client.watch(b"session:7", "").with_expiries();
    let mut events = watch.next().await?.events;
    let soon = Expiry::After(Duration::from_millis(10));
    client.set_expiry(b"session:7", soon).await?;
    while !events.iter().any(|event| watch.is_expiry(event)) {
        events = watch.next().await?.events;
    }
    let removed = client.remove(b"session:7", DeleteOptions::default());
    assert!(!removed.await?.existed);

    // A lock has one holder at a time. Its value names the holder, so it also elects a leader.
    // `lock_within` gives up after a timeout.
    let lease = Duration::from_secs(10);
    let lock = client.lock(b"leader", "worker-1", lease).await?;
    println!("elected; fencing token {:?}", lock.version());
    lock.release().await?;
    Ok(())
}
