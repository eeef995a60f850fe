//! Maps keys to *hints*: machine words that decide most comparisons without a read of the key.
//!
//! **Invariant: a greater key never has a lower hint.** Different keys may have the same hint.

use alloc::boxed::Box;

/// The bytes that the hints of a list leave out.
#[derive(Debug)]
pub(crate) struct Hints {
    /// All keys are expected to begin with it.
    prefix: Box<[u8]>,
    /// Many keys are expected to go on with it, as the entries of an index do. May be empty.
    family: Box<[u8]>,
}

impl Hints {
    /// For keys that begin with `prefix`.
    pub(crate) fn after(prefix: &[u8]) -> Self {
        Self {
            prefix: prefix.into(),
            family: Box::default(),
        }
    }

    /// For keys like those of `sample`, which ascend and begin with `prefix`. The family is the
    /// longest run of further bytes that a quarter of them share.
    pub(crate) fn like(prefix: &[u8], sample: &[&[u8]]) -> Self {
        let quarters = sample.iter().zip(sample.iter().skip(sample.len() / 4 + 1));
        let shared = quarters.map(|(first, last)| shared_start(first, last));
        let longest = shared.max_by_key(|shared| shared.len());
        let family = longest.and_then(|longest| longest.strip_prefix(prefix));
        let family = family.filter(|family| family.len() >= FAMILY_BYTES_MIN);
        Self {
            prefix: prefix.into(),
            family: family.unwrap_or_default().into(),
        }
    }

    #[inline]
    pub(crate) fn of(&self, key: &[u8]) -> usize {
        match key.strip_prefix(&*self.prefix) {
            Some(rest) if self.family.is_empty() => first_word(rest),
            Some(rest) => {
                // The two highest bits say whether the key is below, in or above the family.
                let (place, rest) = match rest.strip_prefix(&*self.family) {
                    None if rest < &*self.family => (0, rest),
                    Some(in_family) => (1, in_family),
                    None => (2, rest),
                };
                place << (usize::BITS - 2) | first_word(rest) >> 2
            }
            None if key < &*self.prefix => 0,
            None => usize::MAX,
        }
    }
}

/// The longest prefix of both keys.
pub(crate) fn shared_start<'k>(one: &'k [u8], other: &[u8]) -> &'k [u8] {
    let pairs = one.iter().zip(other);
    &one[..pairs.take_while(|(one, other)| one == other).count()]
}

/// The first word of `bytes` as a big-endian number; missing bytes count as zero.
#[expect(clippy::disallowed_methods, reason = "as wide as a word, in no format")]
fn first_word(bytes: &[u8]) -> usize {
    match bytes.first_chunk() {
        Some(first) => usize::from_be_bytes(*first),
        None => {
            let mut first = [0; size_of::<usize>()];
            first[..bytes.len()].copy_from_slice(bytes);
            usize::from_be_bytes(first)
        }
    }
}

/// A shorter family leaves most of a hint to the bytes that follow it.
const FAMILY_BYTES_MIN: usize = size_of::<usize>() / 2;
