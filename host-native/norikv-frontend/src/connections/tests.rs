use super::*;

#[tokio::test]
async fn accepted_connection_has_tcp_nodelay() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let _client = TcpStream::connect(listener.local_addr().unwrap()).await;
    let (stream, _) = accept(&listener, &mut LogThrottle::default()).await;
    assert!(stream.nodelay().unwrap());
}
