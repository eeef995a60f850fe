use std::pin::pin;

use futures::FutureExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufWriter, duplex};

use super::*;

#[tokio::test]
async fn bytes_leave_once_the_server_waits_and_not_at_its_flushes() {
    let (mut client, stream) = duplex(1 << 10);
    let stream = Corked::new(stream);
    stream.cork();
    let (mut writer, mut received) = (stream.handle(), [0; 16]);
    for response in [b"one", b"two"] {
        writer.write_all(response).await.unwrap();
        writer.flush().await.unwrap();
    }
    assert!(client.read(&mut received).now_or_never().is_none());

    let server = pin!(std::future::pending::<()>());
    assert!(stream.drive(server).now_or_never().is_none());
    assert_eq!(client.read(&mut received).await.unwrap(), 6);
    assert_eq!(&received[..6], b"onetwo");
}

#[tokio::test]
async fn slow_client_gets_all_bytes_in_order_and_bounds_the_buffer() {
    let (mut client, stream) = duplex(1_000);
    let stream = Corked::new(stream);
    stream.cork();
    let sizes = [
        &[1, 300][..],
        &[COPY_BYTES_MAX; 6],
        &[COPY_BYTES_MAX + 1, 5],
    ]
    .concat();
    let writes = Vec::from_iter((0..).zip(sizes).map(|(byte, size)| vec![byte; size]));
    let server = pin!(async {
        let mut writer = stream.handle();
        for write in &writes {
            writer.write_all(write).await.unwrap();
            assert!(writer.0.lock().buffer.len() <= BUFFER_BYTES_MAX);
        }
        writer.shutdown().await.unwrap();
    });
    let mut received = Vec::new();
    let ((), read) = tokio::join!(stream.drive(server), client.read_to_end(&mut received));
    read.unwrap();
    assert!(received == writes.concat());
}

/// The inner buffer stands for that of TLS.
#[tokio::test]
async fn flush_of_http_1_waits_until_the_socket_has_every_byte() {
    let (mut client, stream) = duplex(10);
    let mut stream = Corked::new(BufWriter::new(stream));
    stream.write_all(&[7; 20]).await.unwrap();
    assert!(stream.flush().now_or_never().is_none());
    client.read_exact(&mut [0; 10]).await.unwrap();
    stream.flush().await.unwrap();
}
