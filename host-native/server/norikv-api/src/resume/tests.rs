use norikv_protocol::Bounds;
use norikv_types::{GroupId, LogIndex};

use super::*;
use crate::{Continuation, KeyRange, scan_cursor};

fn examples() -> Vec<Resume> {
    let first_page = |after: Option<&'static str>| {
        Resume::FirstPage(FirstPage {
            after: after.map(Bytes::from),
            item_count: 1_000,
            digest: u64::MAX - 1,
        })
    };
    let mut examples = Vec::from([None, Some(""), Some("a\0b")].map(first_page));
    examples.push(Resume::Pinned(SnapshotId(u128::MAX - 1)));
    examples
}

#[test]
fn layout_is_as_documented() {
    let mut bytes = Vec::new();
    put(&mut bytes, &Resume::Pinned(SnapshotId(7)));
    assert_eq!(bytes, b"\x01\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x07");
    bytes.clear();
    put(&mut bytes, &examples()[2]);
    assert_eq!(
        bytes,
        b"\x02\xff\xff\xff\xff\xff\xff\xff\xfe\xe8\x07\x04a\0b"
    );
}

#[test]
fn truncated_resume_is_rejected() {
    for resume in examples() {
        let mut bytes = Vec::new();
        put(&mut bytes, &resume);
        assert!((0..bytes.len()).all(|len| take(&mut &bytes[..len]).is_none()));
    }
}

#[test]
fn token_carries_the_key_and_the_resume() {
    for resume in examples() {
        let token = scan_cursor::format_with_resume(b"user:19", Some(&resume));
        let key = scan_cursor::parse(&token, b"user:", &Bounds::default());
        assert_eq!(key, Ok("user:19".into()));
        assert_eq!(scan_cursor::resume(&token), Some(resume));
        // A key that is a copy of a token names no snapshot.
        assert_eq!(
            scan_cursor::resume(&scan_cursor::plain(token.as_bytes())),
            None
        );
    }
}

#[test]
fn key_that_begins_like_a_resume_stays_a_key() {
    let mut key = Vec::new();
    put(&mut key, &Resume::Pinned(SnapshotId(7)));
    key.push(b'k');
    let token = scan_cursor::format(&key);
    assert_eq!(scan_cursor::resume(&token), None);
    assert_eq!(
        scan_cursor::parse(&token, b"", &Bounds::default()),
        Ok(key.into())
    );
}

#[test]
fn cursor_with_a_resume_is_also_a_watch_cursor() {
    let positions = vec![(GroupId(0), LogIndex(5)), (GroupId(1), LogIndex(300))];
    assert_eq!(cursor::format_with_resume(&positions, None), "AQIABQGsAg");
    for resume in examples() {
        let text = cursor::format_with_resume(&positions, Some(&resume));
        assert_eq!(cursor::parse(&text).as_ref(), Ok(&positions));
        assert_eq!(
            cursor::parse_with_resume(&text),
            Ok((positions.clone(), Some(resume)))
        );
    }
}

#[test]
fn continuation_carries_the_resume() {
    let range = KeyRange::prefix("a");
    for resume in examples().into_iter().map(Some).chain([None]) {
        let at = Continuation {
            counted: Some("ab".into()),
            resume,
            ..Continuation::default()
        };
        assert_eq!(Continuation::parse(&at.format(&range), &range), Some(at));
    }
}
