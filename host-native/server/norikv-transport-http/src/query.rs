//! Parses the query string of a URL. Keys in the query may contain arbitrary bytes.
//!
//! **Invariant: an unknown, repeated or malformed parameter is rejected with an error that names
//! it.** A typo therefore never changes what a request reads.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use norikv_api::{KeyRange, check_deletion_start, cursor, cut, path, scan_cursor, ttl};
use norikv_frontend::defaults::{self, LIMIT, TIMEOUT, TIMEOUT_MS_MAX};
use norikv_protocol::{Consistency, Cut, Expiry, Listing, Resume, Turn};
use norikv_types::{GroupId, LogIndex, WallMs};

/// The query parameters of all request types. Each may occur at most once.
#[derive(Debug, Default)]
pub(crate) struct Query {
    key: Option<Bytes>,
    consistency: Option<String>,
    prefix: Option<Bytes>,
    /// Still percent-encoded, since the encoding can mark a scan's cursor as a plain key.
    cursor: Option<String>,
    watch_cursor: Option<Bytes>,
    limit: Option<u32>,
    timeout_ms: Option<u64>,
    ttl_ms: Option<u64>,
    expires_at_ms: Option<u64>,
    by: Option<i64>,
    pub(crate) from: Option<Bytes>,
    pub(crate) to: Option<Bytes>,
    delimiter: Option<Bytes>,
    continuation: Option<String>,
    kind: Option<String>,
    waiter: Option<String>,
    wait_ms: Option<u64>,
    pub(crate) revision: Option<u64>,
    pub(crate) changed_after: Option<u64>,
    flags: BTreeMap<String, bool>,
}

impl Query {
    /// Parses `raw`, which may hold only the parameters in `allowed`.
    ///
    /// # Errors
    /// Returns an error message that names the parameter and the problem.
    pub(crate) fn parse(raw: Option<&str>, allowed: &[&str]) -> Result<Self, String> {
        let mut query = Self::default();
        for pair in raw
            .unwrap_or_default()
            .split('&')
            .filter(|pair| !pair.is_empty())
        {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            if !allowed.contains(&name) {
                return Err(format!(
                    "unknown parameter {name}; known: {}",
                    allowed.join(", ")
                ));
            }
            let encoded = value.replace('+', "%20");
            let bytes = path::decode(&encoded)?;
            let text = || String::from_utf8_lossy(&bytes).into_owned();
            let number = || {
                text()
                    .parse::<u64>()
                    .map_err(|_bad| format!("{name} is not a number: {}", text()))
            };
            let fresh = match name {
                "consistency" => query.consistency.replace(text()).is_none(),
                "key" => query.key.replace(bytes.clone()).is_none(),
                "prefix" => query.prefix.replace(bytes.clone()).is_none(),
                "cursor" => query.cursor.replace(encoded).is_none(),
                "watch_cursor" => query.watch_cursor.replace(bytes.clone()).is_none(),
                "from" => query.from.replace(bytes.clone()).is_none(),
                "to" => query.to.replace(bytes.clone()).is_none(),
                "delimiter" => query.delimiter.replace(bytes.clone()).is_none(),
                "continuation" => query.continuation.replace(text()).is_none(),
                "kind" => query.kind.replace(text()).is_none(),
                "waiter" => query.waiter.replace(text()).is_none(),
                "wait_ms" => query.wait_ms.replace(number()?).is_none(),
                "revision" => query.revision.replace(number()?).is_none(),
                "changed_after" => query.changed_after.replace(number()?).is_none(),
                _ if FLAGS.contains(&name) => {
                    let is_set = text()
                        .parse()
                        .map_err(|_bad| format!("use {name}=true or {name}=false"))?;
                    query.flags.insert(name.to_owned(), is_set).is_none()
                }
                "limit" => {
                    let limit = number()?;
                    let limit = u32::try_from(limit).unwrap_or(u32::MAX);
                    if limit == 0 {
                        return Err("limit must be at least 1".to_owned());
                    }
                    query.limit.replace(limit).is_none()
                }
                "ttl" => query.ttl_ms.replace(ttl::parse(&text())?).is_none(),
                "expires_at_ms" => query.expires_at_ms.replace(number()?).is_none(),
                "by" => {
                    let by = text().parse::<i64>();
                    let by =
                        by.map_err(|_bad| format!("by is not a 64-bit integer: {}", text()))?;
                    query.by.replace(by).is_none()
                }
                _ => {
                    let timeout_ms = number()?;
                    if !(1..=TIMEOUT_MS_MAX).contains(&timeout_ms) {
                        return Err(format!("timeout_ms must be 1 to {TIMEOUT_MS_MAX}"));
                    }
                    query.timeout_ms.replace(timeout_ms).is_none()
                }
            };
            if !fresh {
                return Err(format!("parameter {name} occurs twice"));
            }
        }
        Ok(query)
    }

    /// The consistency level of a read.
    pub(crate) fn consistency(&self) -> Result<Consistency, String> {
        defaults::consistency(self.consistency.as_deref())
    }

    /// How long the call may take.
    pub(crate) fn timeout(&self) -> Duration {
        self.timeout_ms.map_or(TIMEOUT, Duration::from_millis)
    }

    /// The key, for requests without one in the path; an empty key counts as absent.
    pub(crate) fn key(&self) -> Option<Bytes> {
        self.key.clone().filter(|key| !key.is_empty())
    }

    /// The prefix of a scan. An empty prefix matches every key.
    pub(crate) fn prefix(&self) -> Bytes {
        self.prefix.clone().unwrap_or_default()
    }

    /// The prefix and the bounds within it.
    pub(crate) fn range(&self) -> Result<KeyRange, String> {
        let bounds = KeyRange::parse_bounds(self.from.clone(), self.to.clone())?;
        Ok(KeyRange::prefix(self.prefix()).with_bounds(bounds))
    }

    /// Rejects a deletion whose start an unset variable may have moved.
    pub(crate) fn check_deletion_start(&self) -> Result<(), String> {
        // 0.1.3's Rust client and CLI use this form, and send `prefix=` even for `del --to KEY`.
        // They never send an empty continuation, as the first request of a script's loop does.
        let continues = self
            .continuation
            .as_ref()
            .is_some_and(|token| !token.is_empty());
        let is_client_form = self.timeout_ms.is_some() && (self.flag("prepare") || continues);
        let prefix = self.prefix.as_deref().filter(|_| !is_client_form);
        check_deletion_start(prefix, self.from.as_deref())
    }

    /// Whether a count or a range deletion may stop early, and return a continuation.
    pub(crate) fn asks_for_steps(&self) -> bool {
        self.flag("prepare") || self.continuation.is_some() || self.timeout_ms.is_some()
    }

    /// Bounds, order and form of a scan's items; an empty delimiter counts as absent.
    pub(crate) fn listing(&self) -> Result<Listing, String> {
        let mut listing = Listing::default();
        listing.bounds = self.range()?.bounds;
        listing.reverse = self.flag("reverse");
        listing.keys_only = self.flag("keys_only");
        listing.delimiter = self.delimiter.clone().filter(|bytes| !bytes.is_empty());
        Ok(listing)
    }

    /// The cut that `kind` and `prefix` ask for.
    pub(crate) fn cut(&self) -> Result<Cut, String> {
        cut::parse(self.kind.as_deref().unwrap_or_default(), self.prefix())
    }

    /// The request to wait in the queue of `key`.
    pub(crate) fn turn(&self, key: Bytes) -> Result<Turn, String> {
        let is_id =
            |text: &&str| text.len() <= 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let waiter = self
            .waiter
            .as_deref()
            .filter(is_id)
            .and_then(|digits| u64::from_str_radix(digits, 16).ok());
        let waiter = waiter.ok_or("waiter must be a random ID of 1 to 16 hexadecimal digits")?;
        let ttl_ms = self.ttl_ms.unwrap_or(Turn::TTL_MS_MAX);
        let wait_ms = self.wait_ms.unwrap_or(Turn::WAIT_MS_MAX);
        if wait_ms > Turn::WAIT_MS_MAX {
            return Err(format!(
                "wait_ms must be 0 to {}; repeat the request to wait longer",
                Turn::WAIT_MS_MAX
            ));
        }
        Ok(Turn::wait(key, waiter, ttl_ms, wait_ms))
    }

    /// Where a count or a range deletion goes on.
    pub(crate) fn continuation(&self) -> Option<String> {
        self.continuation.clone()
    }

    /// Whether the parameter `name` is `true`.
    pub(crate) fn flag(&self, name: &str) -> bool {
        self.flag_or(name, false)
    }

    /// The parameter `name`, or `default` if it is absent.
    pub(crate) fn flag_or(&self, name: &str, default: bool) -> bool {
        debug_assert!(FLAGS.contains(&name), "{name} is a flag");
        self.flags.get(name).copied().unwrap_or(default)
    }

    /// The last key of the previous page; an empty cursor counts as absent.
    pub(crate) fn cursor(&self) -> Result<Option<Bytes>, String> {
        let key = scan_cursor::parse(
            self.cursor.as_deref().unwrap_or_default(),
            &self.prefix(),
            &self.range()?.bounds,
        )?;
        Ok(Some(key).filter(|key| !key.is_empty()))
    }

    /// The snapshot that the previous page's token names.
    pub(crate) fn resume(&self) -> Option<Resume> {
        scan_cursor::resume(self.cursor.as_deref()?)
    }

    /// Whether there is a cursor; an empty one counts as absent.
    pub(crate) fn has_cursor(&self) -> bool {
        self.cursor.as_ref().is_some_and(|text| !text.is_empty())
    }

    /// The start position of a watch. If it is empty, the watch starts at the current position.
    pub(crate) fn watch_cursor(&self) -> Result<Vec<(GroupId, LogIndex)>, String> {
        let text = path::decode(self.cursor.as_deref().unwrap_or_default())?;
        cursor::parse(&String::from_utf8_lossy(&text))
    }

    /// The positions at which earlier pages of a scan were read; empty for the first page.
    pub(crate) fn scan_cursor(&self) -> Result<Vec<(GroupId, LogIndex)>, String> {
        let text = self.watch_cursor.as_deref().unwrap_or_default();
        cursor::parse(&String::from_utf8_lossy(text))
            .map_err(|error| format!("watch_cursor: {error}"))
    }

    /// When the value of a put expires.
    ///
    /// # Errors
    /// Returns an error message if both `ttl` and `expires_at_ms` are given.
    pub(crate) fn expiry(&self) -> Result<Expiry, String> {
        match (self.expires_at_ms, self.ttl_ms) {
            (Some(_), Some(_)) => {
                Err("ttl and expires_at_ms both set the expiry; specify only one".to_owned())
            }
            (Some(at), None) => Ok(Expiry::At(WallMs(at))),
            (None, ttl_ms) => Ok(Expiry::from_ttl_ms(ttl_ms)),
        }
    }

    /// The amount to add to a number; 1 by default.
    pub(crate) fn by(&self) -> i64 {
        self.by.unwrap_or(1)
    }

    /// Maximum number of items in a page.
    pub(crate) fn limit(&self) -> u32 {
        self.limit.unwrap_or(LIMIT)
    }
}

/// The parameters that are `true` or `false`.
const FLAGS: [&str; 9] = [
    "across_groups",
    "all",
    "atomic",
    "dry_run",
    "existed",
    "expiries",
    "keys_only",
    "prepare",
    "reverse",
];

#[cfg(test)]
mod tests;
