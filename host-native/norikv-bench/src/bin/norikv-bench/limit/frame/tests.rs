use bytes::BytesMut;

use super::{take, write};

#[test]
fn frame_is_returned_only_when_complete() {
    let mut written = BytesMut::new();
    write(&mut written, &[b"key", b"value"]).unwrap();
    let mut buffer = BytesMut::new();
    for byte in written {
        assert_eq!(take(&mut buffer).unwrap(), None);
        buffer.extend([byte]);
    }
    assert_eq!(take(&mut buffer).unwrap().unwrap(), b"keyvalue"[..]);
    assert!(buffer.is_empty());
}

#[test]
fn another_protocol_is_refused() {
    let error = take(&mut BytesMut::from("GET / HTTP/1.1")).unwrap_err();
    assert!(error.to_string().contains("at most"), "{error}");
}
