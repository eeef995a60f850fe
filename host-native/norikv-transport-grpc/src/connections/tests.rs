use super::*;

#[tokio::test]
async fn small_answers_are_sent_at_once() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let _client = TcpStream::connect(listener.local_addr().unwrap()).await;
    let (stream, _) = accept(&listener, &mut Rarely::default()).await;
    assert!(stream.nodelay().unwrap());
}
