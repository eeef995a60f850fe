use proptest::prelude::*;
use redis_protocol::resp2::encode::extend_encode;
use redis_protocol::resp2::types::BytesFrame;

use super::*;

fn decode(bytes: &[u8]) -> Result<Option<Vec<Bytes>>, Malformed> {
    let mut decoder = Decoder::default();
    decoder.buffer().extend_from_slice(bytes);
    decoder.next_request()
}

fn why(bytes: &[u8]) -> String {
    decode(bytes).unwrap_err().to_string()
}

proptest! {
    #[test]
    fn what_another_library_writes_is_read_however_it_arrives(
        requests in prop::collection::vec(
            prop::collection::vec(prop::collection::vec(any::<u8>(), 0..20), 1..5), 1..5),
        piece in 1_usize..40,
    ) {
        let requests: Vec<Vec<Bytes>> = (requests.into_iter())
            .map(|words| words.into_iter().map(Bytes::from).collect())
            .collect();
        let mut bytes = BytesMut::new();
        for words in &requests {
            let words = words.iter().cloned().map(BytesFrame::BulkString).collect();
            extend_encode(&mut bytes, &BytesFrame::Array(words), false).unwrap();
        }
        let (mut decoder, mut found) = (Decoder::default(), Vec::new());
        for piece in bytes.chunks(piece) {
            prop_assert!(decoder.is_within_request() || found.len() < requests.len());
            decoder.buffer().extend_from_slice(piece);
            while let Some(request) = decoder.next_request().unwrap() {
                found.push(request);
            }
        }
        prop_assert_eq!(found, requests);
        prop_assert!(!decoder.is_within_request());
    }

    #[test]
    fn no_bytes_make_it_panic_or_keep_more_than_they_are(bytes: Vec<u8>) {
        let mut decoder = Decoder::default();
        decoder.buffer().extend_from_slice(&bytes);
        while let Ok(Some(request)) = decoder.next_request() {
            prop_assert!(request.iter().map(Bytes::len).sum::<usize>() <= bytes.len());
        }
    }
}

#[test]
fn a_line_of_words_is_a_request_too() {
    assert_eq!(decode(b"PING\r\n").unwrap().unwrap(), ["PING"]);
    assert_eq!(
        decode(b"\r\n\nset k \"a b\"\n").unwrap().unwrap(),
        ["set", "k", "a b"]
    );
    assert_eq!(decode(b"GET k"), Ok(None));
    assert!(why(b"SET k \"a\n").contains("unbalanced quotes"));
}

#[test]
fn empty_and_absent_arrays_are_passed_over() {
    assert_eq!(
        decode(b"*0\r\n*-1\r\n*1\r\n$4\r\nPING\r\n")
            .unwrap()
            .unwrap(),
        ["PING"]
    );
}

#[test]
fn a_length_over_the_limit_is_refused_before_anything_of_it_arrives() {
    for (bytes, expected) in [
        (
            &b"*2\r\n$3\r\nGET\r\n$1073741824\r\n"[..],
            "invalid bulk length",
        ),
        (b"*2\r\n$2097150\r\n", ""),
        (b"*1\r\n$-1\r\n", "invalid bulk length"),
        (b"*1\r\n$99999999999999999999\r\n", "invalid bulk length"),
        (b"*1073741824\r\n", "invalid multibulk length"),
        (b"*x\r\n", "invalid multibulk length"),
    ] {
        match decode(bytes) {
            Ok(found) => assert_eq!((found, expected), (None, "")),
            Err(why) => assert!(
                !expected.is_empty() && why.to_string().contains(expected),
                "{why}"
            ),
        }
    }
    // The limit also applies to all arguments together.
    let mut two = b"*2\r\n$1500000\r\n".to_vec();
    two.resize(two.len() + 1_500_000, b'x');
    two.extend_from_slice(b"\r\n$1500000\r\n");
    assert!(why(&two).contains("invalid bulk length"));
}

#[test]
fn what_is_no_request_is_refused_by_name() {
    assert_eq!(
        decode(b"GET / HTTP/1.1\r\nhost: x\r\n\r\n"),
        Err(Malformed::Http)
    );
    assert!(why(b"\x16\x03\x01\x02").contains("got '\\x16'"));
    assert!(why(b"*1\r\n*1\r\n*1\r\n").contains("expected '$', got '*'"));
    assert!(why(b"*1\r\n$1\r\nlong\r\n").contains("longer than its declared length"));
    assert!(why(&[b'a'; LINE_BYTES_MAX + 1]).contains("too big inline request"));
}
