use bytes::BytesMut;

use super::{take, write};

#[test]
fn a_frame_is_taken_only_when_it_is_whole() {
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
