use norikv_api::ErrorBody;
use norikv_types::ErrorKind;
use tokio::time::sleep_until;

use super::*;

fn rejection(kind: ErrorKind) -> Error {
    ErrorBody::rejected(kind, "").into()
}

#[tokio::test]
async fn a_backup_without_a_moment_fails_and_says_why() {
    let mut reasons = vec![anyhow!("group 3 is busy")];
    let attempt = async |deadline| {
        if reasons.is_empty() {
            sleep_until(deadline).await;
        }
        Ok(Attempt::Again(reasons.pop()))
    };
    let reason = keep_asking(Duration::from_millis(100), attempt)
        .await
        .unwrap_err();
    assert!(
        reason.to_string().contains("last error: group 3 is busy"),
        "{reason}"
    );
}

#[test]
fn a_timeout_is_worth_another_question_and_a_rejected_token_is_not() {
    assert!(is_transient(&rejection(ErrorKind::TimedOut).into()));
    for kind in [ErrorKind::Unauthenticated, ErrorKind::Forbidden] {
        assert!(!is_transient(&rejection(kind).into()));
    }
}
