//! Arguments of the commands on keys and values.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use norikv_types::Version;

use super::values::{duration, number, version};

#[derive(Debug, Args)]
pub(crate) struct Put {
    /// The key.
    pub(crate) key: OsString,
    /// The value.
    #[arg(
        required_unless_present = "file",
        conflicts_with = "file",
        allow_negative_numbers = true
    )]
    pub(crate) value: Option<OsString>,
    /// Read the value from a file; `-` is standard input.
    #[arg(long)]
    pub(crate) file: Option<PathBuf>,
    /// Expire the key after this time: `1500ms`, `30s`, `5m`, `2h`, `7d`.
    #[arg(long, value_parser = duration)]
    pub(crate) ttl: Option<Duration>,
}

#[derive(Debug, Args)]
pub(crate) struct Get {
    /// The key, or up to 1,024 keys.
    #[arg(required = true, value_name = "KEY")]
    pub(crate) keys: Vec<OsString>,
    /// The consistency level of the read.
    #[arg(long, value_enum, default_value_t)]
    pub(crate) consistency: Freshness,
    /// Read all keys at a single point in time even below cluster version 7. From that version on,
    /// this is the default.
    #[arg(long, conflicts_with = "consistency")]
    pub(crate) atomic: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Del {
    /// The key. Wildcards are not supported.
    #[arg(
        required_unless_present_any = ["prefix", "from", "to"],
        conflicts_with_all = ["prefix", "from", "to", "dry_run", "yes"]
    )]
    pub(crate) key: Option<OsString>,
    /// Delete all keys with this prefix.
    #[arg(long)]
    pub(crate) prefix: Option<OsString>,
    #[command(flatten)]
    pub(crate) range: Range,
    /// Count the matching keys without deleting them.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Confirm a range that may be wider than intended: an empty --prefix or --from, or a bound
    /// outside the prefix.
    #[arg(long)]
    pub(crate) yes: bool,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct Range {
    /// The start of the key range (inclusive), in byte order.
    #[arg(long, value_name = "KEY")]
    pub(crate) from: Option<OsString>,
    /// The end of the key range (exclusive).
    #[arg(long, value_name = "KEY")]
    pub(crate) to: Option<OsString>,
}

#[derive(Debug, Args)]
pub(crate) struct Existing {
    /// The key.
    pub(crate) key: OsString,
    /// Fail unless the key has this version, such as 3-41.
    #[arg(long, value_name = "VERSION", value_parser = version)]
    pub(crate) if_version: Option<Version>,
}

#[derive(Debug, Args)]
pub(crate) struct Txn {
    /// Read the transaction from this JSON file; `-` is standard input.
    #[arg(conflicts_with_all = ["compares", "then", "otherwise"])]
    pub(crate) file: Option<PathBuf>,
    /// A condition: `KEY exists`, `KEY absent`, `KEY version 3-41`, `KEY is VALUE`, or
    /// `KEY >= 10` with one of `<` `<=` `==` `!=` `>=` `>`.
    #[arg(long = "if", value_name = "COMPARISON")]
    pub(crate) compares: Vec<String>,
    /// A step to run if every condition holds: `put KEY VALUE`, `put KEY --ttl 30s VALUE`,
    /// `del KEY`, `get KEY`, `incr KEY -10`, `append KEY VALUE`, `rename KEY NEW-KEY`,
    /// `expire KEY 30s` or `persist KEY`.
    #[arg(long, value_name = "STEP")]
    pub(crate) then: Vec<String>,
    /// A step to run if any condition fails. Uses the same syntax as --then.
    #[arg(long = "else", value_name = "STEP")]
    pub(crate) otherwise: Vec<String>,
    /// Allow keys in different Raft groups (the default). Their writes have no common version.
    #[arg(long, overrides_with = "no_across_groups")]
    across_groups: bool,
    /// Reject the transaction if its keys are in different Raft groups.
    #[arg(long)]
    pub(crate) no_across_groups: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Watch {
    /// The key prefix. Defaults to all keys.
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: OsString,
    /// The same as the PREFIX argument.
    #[arg(long = "prefix", value_name = "PREFIX", conflicts_with = "prefix")]
    pub(super) prefix_option: Option<OsString>,
    /// Resume from the cursor that an earlier watch or scan printed. By default, the watch starts
    /// now.
    #[arg(long)]
    pub(crate) cursor: Option<String>,
    /// Also print cursors, from which a later watch can resume.
    #[arg(long)]
    pub(crate) cursors: bool,
    /// Print an event when a key expires (the default).
    #[arg(long, overrides_with = "no_expiries")]
    expiries: bool,
    /// Print no event when a key expires.
    #[arg(long)]
    pub(crate) no_expiries: bool,
    /// Stop after this many changes. The last batch is printed in full, so there may be a few more.
    #[arg(long, value_parser = number(0..=u64::MAX))]
    pub(crate) limit: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct Scan {
    /// The key prefix. Defaults to all keys.
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) prefix: OsString,
    /// The same as the PREFIX argument.
    #[arg(long = "prefix", value_name = "PREFIX", conflicts_with = "prefix")]
    pub(super) prefix_option: Option<OsString>,
    /// The maximum number of keys to print. By default, a terminal gets 100, and a pipe or a file
    /// gets all.
    #[arg(long, value_parser = number(0..=u32::MAX))]
    pub(crate) limit: Option<u32>,
    /// Start after this key, typically the last key of an earlier scan.
    #[arg(long, value_name = "KEY", allow_hyphen_values = true)]
    pub(crate) after: Option<OsString>,
    #[command(flatten)]
    pub(crate) range: Range,
    /// List in descending order.
    #[arg(long)]
    pub(crate) reverse: bool,
    /// Print only the keys, one per line.
    #[arg(long)]
    pub(crate) keys_only: bool,
    /// List one level of a key hierarchy, without values. Keys are truncated after the first
    /// delimiter that follows the prefix, and duplicates are omitted.
    #[arg(long, value_name = "TEXT")]
    pub(crate) delimiter: Option<OsString>,
    /// Print only the number of keys.
    #[arg(long, conflicts_with_all = ["limit", "after", "reverse", "keys_only", "delimiter", "cursor"])]
    pub(crate) count: bool,
    /// The consistency level of the reads.
    #[arg(long, value_enum, default_value_t)]
    pub(crate) consistency: Freshness,
    /// Also print a cursor: `norikv watch --cursor` shows what changed since the scan.
    #[arg(long)]
    pub(crate) cursor: bool,
    /// Read a point-in-time snapshot even below cluster version 7, where the prefix must fit in
    /// memory. From that version on, every linearizable scan is one. A terminal gets all keys.
    #[arg(long, conflicts_with_all = ["after", "delimiter", "consistency", "cursor"])]
    pub(crate) snapshot: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Freshness {
    /// The latest value, which reflects every write acknowledged before the read. Many keys are read
    /// at a single point in time.
    #[default]
    Linearizable,
    /// Linearizable for each key, but each group is read at its own time. Faster if the keys keep
    /// changing.
    #[value(name = "per_group")]
    PerGroup,
    /// Like per_group but faster. Requires the nodes' clocks to run at nearly the same rate.
    Lease,
    /// The latest value, read from the contacted node's replica. Reduces the leader's load.
    Follower,
    /// A replica's local value, which may be stale. The leader is not consulted.
    #[value(name = "stale_ok")]
    StaleOk,
}

pub(super) const GET_HELP: &str =
    "Prints the raw value, followed by a newline only on a terminal.
Multiple keys are printed in the same format as `scan`. If one is missing, the command prints the others and then fails.
To read a prefix or a range, use `scan`.

Examples:
  norikv get hello
  norikv get photo > photo.jpg
  norikv get hello --output json     with its version and expiry time
  norikv get alice bob               both at the same point in time";

pub(super) const DEL_HELP: &str = "Examples:
  norikv del hello
  norikv del --prefix app/ --dry-run
  norikv del --from log/2024 --to log/2026
  norikv del --prefix '' --yes               every key

A prefix or range is deleted in batches, not atomically. Keys written after the deletion starts are kept.";

pub(super) const TTL_HELP: &str = "Examples:
  norikv ttl session:7           seconds, rounded up, such as 1800s; `none` if the key never expires
  norikv ttl session:7 --json    milliseconds, in the field ttl_ms; null if the key never expires

Fails if the key does not exist.";

pub(super) const SCAN_HELP: &str = "Examples:
  norikv scan user:
  norikv scan user: --limit 1000
  norikv scan user: --after user:41    the keys after user:41
  norikv scan user: --count
  norikv scan log/ --reverse --limit 1 the last key
  norikv scan app/ --delimiter /       one level, like ls

A scan shows a single point in time.
A prefix is not a pattern: use app/ instead of app/*.
On a terminal, long values are truncated. A pipe or a file gets whole values, with tabs between the columns.
If there are more keys, the --after value for the next page is printed to standard error.";

pub(super) const TXN_HELP: &str = "Example:
  norikv txn --if 'alice >= 10' --then 'incr alice -10' --then 'incr bob 10' --else 'get alice'

Keys that share a tag in braces, such as {shop}.stock, are in the same group, where a transaction is faster.
If a step is rejected, nothing is written.

Exit code 0: every condition held, and the --then steps ran.
Exit code 1: either a condition failed and the --else steps ran, or an error occurred, such as a malformed or rejected step or a timeout.
Exit code 2: the command line has an unknown, invalid or conflicting option.
With --detailed-exit-codes, a failed condition exits with 5, and a timeout or an unreachable cluster with 6.
After a timeout, the transaction may or may not have been applied.";
