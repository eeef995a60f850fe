//! Arguments of `import` and `export`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use crate::import::Charset;

#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// The file, compressed with gzip or zstd or not; `-` is standard input.
    pub(crate) file: PathBuf,
    #[arg(long, value_enum)]
    pub(crate) format: ImportFormat,
    /// The field of each JSON object, or the column of the table, that is the key. `user.id` reaches
    /// into objects. The whole object or row is the value.
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// The column of the table that is the value; without it the row is, as a JSON object.
    #[arg(long)]
    pub(crate) value: Option<String>,
    /// Put this before each key.
    #[arg(long, default_value = "")]
    pub(crate) prefix: String,
    /// How long the values live that do not say when they end, such as 30s, 5m, 2h, 7d.
    #[arg(long, value_parser = norikv_api::ttl::parse)]
    pub(crate) ttl: Option<u64>,
    /// What the text is in where it has no byte-order mark, such as windows-1252; `bytes` takes the
    /// lines of tsv as they are.
    #[arg(long)]
    pub(crate) encoding: Option<Charset>,
    /// The line with the names of the columns, where it is not the first.
    #[arg(long, value_name = "LINE")]
    pub(crate) header_line: Option<u64>,
    /// Call a second column `name` `name_2`.
    #[arg(long)]
    pub(crate) number_duplicates: bool,
    /// Take the fields that a row lacks at its end as empty.
    #[arg(long)]
    pub(crate) fill_rows: bool,
    /// Show the first records and write nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Requests in flight; each has up to 128 records.
    #[arg(long, default_value_t = 64)]
    pub(crate) in_flight: u16,
}

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// The file; standard output when absent.
    pub(crate) file: Option<PathBuf>,
    #[arg(long, value_enum, default_value_t = FileFormat::Tsv)]
    pub(crate) format: FileFormat,
    /// Print each value as its line; it must be a JSON object with its key in this field, with the
    /// prefix or without it.
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// Only keys that begin with this.
    #[arg(long, default_value = "")]
    pub(crate) prefix: String,
    /// Leave the prefix away from the keys; `import --prefix` puts one before them again.
    #[arg(long)]
    pub(crate) strip_prefix: bool,
}

/// What can be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ImportFormat {
    /// JSON objects: one a line, in an array, or over several lines.
    Ndjson,
    /// Key, tab, value, with \t \n \\ \xHH.
    Tsv,
    /// A table with a header, as spreadsheets save it.
    Csv,
}

/// What can be written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum FileFormat {
    /// A JSON object a line.
    Ndjson,
    /// Key, tab, value, with \t \n \\ \xHH.
    Tsv,
}
