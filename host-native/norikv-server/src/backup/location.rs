//! Opens the location of a backup store: a directory or an S3 bucket.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{self, Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::local::LocalFileSystem;
use object_store::{ObjectStore, RetryConfig};

use super::http::Connector;

/// Opens `location`, which is a path, `file://PATH`, or `s3://BUCKET/FOLDER`. Returns the object
/// store and the folder within it. A missing directory is created if `make` is set.
///
/// # Errors
/// When `location` has another form, the directory cannot be used, or the environment has no
/// credentials for the bucket.
pub(super) fn open(location: &str, make: bool) -> Result<(Arc<dyn ObjectStore>, String)> {
    match location.split_once("://") {
        None => directory(Path::new(location), make),
        Some(("file", path)) => directory(Path::new(path), make),
        Some(("s3", rest)) => {
            let (bucket, folder) = rest.split_once('/').unwrap_or((rest, ""));
            ensure!(!bucket.is_empty(), "{location}: write s3://BUCKET/FOLDER");
            Ok((
                Arc::new(bucket_of(bucket)?),
                folder.trim_matches('/').to_owned(),
            ))
        }
        Some((other, _)) => {
            bail!(
                "{location}: backups go to a directory or to s3://BUCKET/FOLDER, not to {other}://"
            )
        }
    }
}

fn directory(path: &Path, make: bool) -> Result<(Arc<dyn ObjectStore>, String)> {
    let path: PathBuf =
        path::absolute(path).with_context(|| format!("{}: no directory", path.display()))?;
    if make && !path.exists() {
        // Backups contain all data, so only the owner may read them.
        let mut builder = DirBuilder::new();
        let made = builder.recursive(true).mode(0o700).create(&path);
        made.with_context(|| format!("creating {}", path.display()))?;
    }
    ensure!(path.exists(), "{}: no such directory", path.display());
    ensure!(path.is_dir(), "{}: this is a file", path.display());
    let files = LocalFileSystem::new_with_prefix(&path)
        .with_context(|| format!("opening {}", path.display()))?;
    Ok((Arc::new(files.with_fsync(true)), String::new()))
}

fn bucket_of(bucket: &str) -> Result<impl ObjectStore> {
    let builder = AmazonS3Builder::from_env();
    // Require an explicit source of credentials. The default is to query the cloud's metadata
    // service, which stalls on a machine without an IAM role.
    let sources = [
        Key::AccessKeyId,
        Key::WebIdentityTokenFile,
        Key::ContainerCredentialsRelativeUri,
        Key::ContainerCredentialsFullUri,
        Key::MetadataEndpoint,
    ];
    ensure!(
        sources
            .iter()
            .any(|key| builder.get_config_value(key).is_some()),
        "there are no keys for s3://{bucket}: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_METADATA_ENDPOINT where the machine has a role"
    );
    builder
        .with_bucket_name(bucket)
        .with_retry(RetryConfig {
            max_retries: 5,
            retry_timeout: Duration::from_secs(30),
            ..RetryConfig::default()
        })
        .with_http_connector(Connector)
        .build()
        .with_context(|| format!("s3://{bucket}"))
}
