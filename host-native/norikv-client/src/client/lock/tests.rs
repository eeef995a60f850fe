use super::super::fake::{FakeNode, Reply};
use super::*;
use crate::Config;

#[tokio::test]
async fn unrenewed_lock_is_lost_when_its_ttl_expires() {
    let taken = r#"{"version":{"term":3,"index":41}}"#;
    let node = FakeNode::start(vec![Reply::text(&[taken])]).await;
    let client = Client::new(Config::new([node.address.clone()]));
    let (ttl, begun) = (Duration::from_millis(90), Instant::now());
    let lock = client.try_lock(b"job", "", ttl).await.unwrap();
    let mut lock = lock.unwrap();
    assert_eq!(lock.version().index.0, 41);
    lock.lost().await;
    assert!(begun.elapsed() >= ttl);
    lock.release().await.unwrap();
    assert_eq!(node.requests(), ["/kv/job?ttl=90ms"]);
}
