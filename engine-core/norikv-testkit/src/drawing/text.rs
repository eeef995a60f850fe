//! Text that fits into a picture and into XML.

use alloc::string::String;

/// Truncates `text` to `max` characters. A truncated text ends in `…`.
pub(super) fn clipped(text: &str, max: usize) -> String {
    match text.char_indices().nth(max) {
        None => String::from(text),
        Some(_) => text.chars().take(max - 1).chain(['…']).collect(),
    }
}

/// The text escaped for XML character data and attribute values. Characters that XML cannot express
/// become `�`.
pub(super) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&apos;"),
            '\u{0}'..='\u{1f}' | '\u{7f}' | '\u{fffe}' | '\u{ffff}' => out.push('\u{fffd}'),
            _ => out.push(c),
        }
    }
    out
}
