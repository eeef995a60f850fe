use super::*;

fn explained(source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> String {
    let source = source.into();
    let error = Error::Generic {
        store: "S3",
        source,
    };
    crate::output::sentence(&explain(error, "s3://b/f", "listing the objects"))
}

#[test]
fn an_answer_of_s3_becomes_a_sentence() {
    let answer = |status: &str, code: &str, message: &str| {
        explained(format!(
            "Server returned non-2xx status code: {status}: <?xml version=\"1.0\"?>\n<Error><Code>{code}</Code><Message>{message}</Message></Error>"
        ))
    };
    assert_eq!(
        answer("404 Not Found", "NoSuchBucket", "It does not exist"),
        "listing the objects in s3://b/f failed: It does not exist; make the bucket first"
    );
    let wrong = answer("403 Forbidden", "SignatureDoesNotMatch", "Check your key");
    assert!(wrong.contains("Check your key; check that"), "{wrong}");
}

#[test]
fn a_full_disk_is_called_one() {
    let full = explained(io::Error::from(io::ErrorKind::StorageFull));
    assert!(full.contains("norikv backup prune"), "{full}");
}
