//! Arguments of `import` and `export`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::Freshness;
use crate::import::{Charset, Loss};

#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// The file, optionally compressed with gzip or zstd; `-` is standard input.
    pub(crate) file: PathBuf,
    /// The input format.
    #[arg(long, value_enum)]
    pub(crate) format: ImportFormat,
    /// The JSON field or table column that holds the key. Use dots for nested fields, as in
    /// `user.id`. The whole object or row is the value.
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// The table column that holds the value. By default, the value is the whole row as a JSON
    /// object.
    #[arg(long)]
    pub(crate) value: Option<String>,
    /// Prepend this prefix to each key.
    #[arg(long, default_value = "")]
    pub(crate) prefix: OsString,
    /// The TTL for records that have no expiry time, such as 30s, 5m, 2h or 7d.
    #[arg(long, value_parser = norikv_api::ttl::parse)]
    pub(crate) ttl: Option<u64>,
    /// The character encoding of a file without a byte-order mark, such as windows-1252. `bytes`
    /// reads TSV lines without decoding them.
    #[arg(long)]
    pub(crate) encoding: Option<Charset>,
    /// The header's line number; the lines up to it are not imported. By default, CSV has its header
    /// in the first line, and TSV has none.
    #[arg(long, value_name = "LINE")]
    pub(crate) header_line: Option<u64>,
    /// Number duplicate column names: a second column `name` becomes `name_2`.
    #[arg(long)]
    pub(crate) number_duplicates: bool,
    /// Treat fields that are missing at the end of a row as empty.
    #[arg(long)]
    pub(crate) fill_rows: bool,
    /// Import the records that lose this, instead of rejecting them. Separate several with commas.
    #[arg(long, value_enum, value_name = "WHAT", value_delimiter = ',')]
    pub(crate) accept_loss: Vec<Loss>,
    /// Import the TSV or CSV rows that look like a mistake as they are: titles, headers, keys with
    /// spaces around them, and doubtful quotes.
    #[arg(long)]
    pub(crate) verbatim: bool,
    /// Preview the first records without writing anything.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// The maximum number of concurrent requests, each with up to 128 records. Reduced
    /// automatically on a slow connection.
    #[arg(long, default_value_t = 64)]
    pub(crate) in_flight: u16,
}

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// The output file. Defaults to standard output.
    pub(crate) file: Option<PathBuf>,
    /// The file format. Only ndjson without --key keeps expiry times. If no format is given, the
    /// export is tsv, and fails at a key that has an expiry time.
    #[arg(long, value_enum)]
    pub(crate) format: Option<FileFormat>,
    /// Print only the values, one per line. Each value must be a JSON object that has its key in
    /// this field, with or without the prefix.
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// Export only the keys with this prefix.
    #[arg(long, default_value = "")]
    pub(crate) prefix: OsString,
    /// Remove the prefix from the keys. `import --prefix` adds a prefix back.
    #[arg(long)]
    pub(crate) strip_prefix: bool,
    /// The consistency level of the reads.
    #[arg(long, value_enum, default_value_t, conflicts_with_all = ["snapshot", "skip_corrupt"])]
    pub(crate) consistency: Freshness,
    /// Export a point-in-time snapshot even below cluster version 7, where it is buffered in TMPDIR
    /// and requires a token without prefixes. From that version on, this is the default.
    #[arg(long)]
    pub(crate) snapshot: bool,
    /// Skip the keys that no replica can read, list them on standard error, and then exit with 1.
    /// The output is not sorted. Requires an admin token, and works without a leader.
    #[arg(long, conflicts_with = "snapshot")]
    pub(crate) skip_corrupt: bool,
    /// With --skip-corrupt, also save what is readable of the namespaces in this directory or
    /// s3://BUCKET/PREFIX, for `namespace import --from-backup`.
    #[arg(
        long,
        value_name = "STORE",
        requires = "skip_corrupt",
        conflicts_with = "native_only"
    )]
    pub(crate) namespaces_to: Option<String>,
    /// Succeed even if namespaces have keys, which an export does not contain.
    #[arg(long)]
    pub(crate) native_only: bool,
}

/// The input formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ImportFormat {
    /// JSON objects: one per line, in an array, or spanning multiple lines.
    Ndjson,
    /// Tab-separated keys and values, with the escapes \t \n \\ \xHH.
    Tsv,
    /// A table with a header row, as exported by a spreadsheet.
    Csv,
    /// The output of `consul kv export`.
    Consul,
    /// The output of `etcdctl get --prefix '' --write-out json`.
    Etcd,
}

/// The output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum FileFormat {
    /// One JSON object per line.
    Ndjson,
    /// Tab-separated keys and values, with the escapes \t \n \\ \xHH.
    Tsv,
}
