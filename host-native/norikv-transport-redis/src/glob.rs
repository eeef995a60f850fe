//! Glob patterns for keys: `*`, `?`, `[a-c]` and `[^a]`. A `\` escapes the next byte.

/// Whether `text` matches `pattern`. The number of steps is at most the product of their lengths.
pub(crate) fn matches(pattern: &[u8], text: &[u8]) -> bool {
    let (mut at, mut rest) = (pattern, text);
    // The backtracking point: the pattern after the last `*`, and the remaining text at which that
    // pattern was last tried.
    let mut star: Option<(&[u8], &[u8])> = None;
    loop {
        if let Some((b'*', behind)) = at.split_first() {
            (at, star) = (behind, Some((behind, rest)));
            continue;
        }
        match rest.split_first() {
            None if at.is_empty() => return true,
            None => return false,
            Some((byte, behind)) => {
                if let Some(next) = element(at, *byte) {
                    (at, rest) = (next, behind);
                    continue;
                }
            }
        }
        let Some((pattern, from)) = star else {
            return false;
        };
        let Some((_, from)) = from.split_first() else {
            return false;
        };
        (at, rest, star) = (pattern, from, Some((pattern, from)));
    }
}

/// The literal prefix that every match of `pattern` has.
pub(crate) fn prefix(pattern: &[u8]) -> &[u8] {
    let end = pattern.iter().position(|byte| b"*?[\\".contains(byte));
    end.and_then(|end| pattern.get(..end)).unwrap_or(pattern)
}

/// Matches `byte` against the first element of `pattern`, which must not be `*`. Returns the rest
/// of the pattern, or `None` on a mismatch.
fn element(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    match pattern {
        [b'?', rest @ ..] => Some(rest),
        [b'[', b'^', class @ ..] => {
            class_of(class, byte).and_then(|(is_in, rest)| (!is_in).then_some(rest))
        }
        [b'[', class @ ..] => class_of(class, byte).and_then(|(is_in, rest)| is_in.then_some(rest)),
        [b'\\', own, rest @ ..] | [own, rest @ ..] => (*own == byte).then_some(rest),
        [] => None,
    }
}

/// Returns whether `byte` is in the character class, along with the pattern after the class.
/// Returns `None` if the closing `]` is missing.
fn class_of(mut class: &[u8], byte: u8) -> Option<(bool, &[u8])> {
    let mut is_in = false;
    loop {
        class = match class {
            [b']', rest @ ..] => return Some((is_in, rest)),
            [b'\\', own, rest @ ..] => {
                is_in |= *own == byte;
                rest
            }
            [from, b'-', to, rest @ ..] if *to != b']' => {
                is_in |= (*from.min(to)..=*from.max(to)).contains(&byte);
                rest
            }
            [own, rest @ ..] => {
                is_in |= *own == byte;
                rest
            }
            [] => return None,
        };
    }
}

#[cfg(test)]
mod tests;
