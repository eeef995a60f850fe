use std::io;

use bytes::BytesMut;

use super::follow;
use crate::limit::frame;

fn batches(batches: &[&[u8]]) -> BytesMut {
    let mut stream = BytesMut::new();
    for batch in batches {
        frame::write(&mut stream, &[batch]).unwrap();
    }
    stream
}

#[tokio::test]
async fn complete_batches_share_a_sync_and_partial_batch_is_not_acknowledged() {
    let stream = batches(&[b"one", b"two", b"three"]);
    let (mut acks, mut synced) = (Vec::new(), Vec::new());
    let sync = |bytes: &[u8]| {
        synced.push(bytes.to_vec());
        Ok(())
    };
    let partial = &stream[..stream.len() - 1];
    follow(partial, &mut acks, sync).await.unwrap();
    assert_eq!(synced, [b"onetwo"]);
    assert_eq!(acks, 2_u64.to_le_bytes());
}

#[tokio::test]
async fn a_batch_whose_sync_fails_is_not_acknowledged() {
    let (stream, mut acks) = (batches(&[b"one"]), Vec::new());
    let sync = |_bytes: &[u8]| Err(io::Error::other("no disk"));
    assert!(follow(&stream[..], &mut acks, sync).await.is_err());
    assert_eq!(acks, b"");
}
