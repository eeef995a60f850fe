use std::string::ToString;

use super::*;

/// A number that no other test uses, because equal failures share one OS error number.
const TABLE: ObjectId = ObjectId::table(9_000_000_001);

#[test]
fn os_error_is_displayed_but_ignored_by_equality() {
    let plain = TABLE.error(IoErrorKind::NoSpace, IoOp::Append, 4096);
    assert_eq!(plain.os_error(), None);
    assert!(plain.to_string().contains("no space left on the device"));

    let failure = plain.clone().with_os_error(28);
    assert_eq!(failure, plain);
    assert_eq!(failure.kind, IoErrorKind::NoSpace);
    assert_eq!(failure.os_error(), Some(28));
    if cfg!(unix) {
        assert_eq!(
            failure.to_string(),
            "append of 00000000009000000001.sst at byte 4096: \
             No space left on device (os error 28)"
        );
    }
    let quota = plain.with_os_error(122);
    assert_eq!(quota.os_error(), Some(122), "the latest counts");
}

#[test]
fn sync_failure_message_includes_consequence_and_os_error() {
    let failure = (TABLE.error(IoErrorKind::SyncFailed, IoOp::Sync, 0)).with_os_error(5);
    let text = failure.to_string();
    assert!(text.contains("may be lost"), "{text}");
    assert!(text.contains("os error 5"), "{text}");
    let above = IoError::store(IoErrorKind::SyncFailed, IoOp::Barrier).caused_by(&failure);
    assert_eq!(above.os_error(), Some(5));
}
