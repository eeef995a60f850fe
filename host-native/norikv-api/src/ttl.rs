//! Parses human-readable time-to-live values.

/// Parses a duration such as `1500ms`, `30s`, `5m`, `2h` or `7d` into milliseconds. A bare number
/// means seconds.
///
/// # Errors
/// Returns an error message if `text` has none of these forms or is less than a millisecond.
pub fn parse(text: &str) -> Result<u64, String> {
    let end = text
        .find(|letter: char| !letter.is_ascii_digit())
        .unwrap_or(text.len());
    let (digits, unit) = text.split_at(end);
    let unit_ms = match unit {
        "ms" => Some(1),
        "" | "s" => Some(1_000),
        "m" => Some(60_000),
        "h" => Some(3_600_000),
        "d" => Some(86_400_000),
        _ => None,
    };
    let number = digits.parse::<u64>().ok();
    let ttl_ms = number
        .zip(unit_ms)
        .and_then(|(n, unit)| n.checked_mul(unit));
    ttl_ms
        .filter(|ttl| *ttl > 0)
        .ok_or_else(|| format!("{text} is not a time to live such as 1500ms, 30s, 5m, 2h or 7d"))
}

#[cfg(test)]
mod tests;
