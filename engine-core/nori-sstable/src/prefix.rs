//! Extracts the prefix of a key for the filter.
//!
//! **Invariant: if the extractor finds a prefix in some bytes, it finds the same prefix in every
//! key that begins with them.** So if a filter lacks that prefix, it lacks all those keys.

/// A rule for extracting the prefix of a user key, for prefix filters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PrefixExtractor {
    /// The prefix is this many leading bytes. Shorter keys have no prefix.
    Fixed(u16),
    /// The prefix extends up to and including the first occurrence of `byte` after the first `skip`
    /// bytes. Keys without such an occurrence have no prefix.
    Separator {
        /// The byte that ends a prefix.
        byte: u8,
        /// The number of leading bytes that are not searched for `byte`.
        skip: u16,
    },
}

const FIXED: u8 = 1;
const SEPARATOR: u8 = 2;

impl PrefixExtractor {
    /// Returns the prefix of `key`, if it has one.
    #[must_use]
    pub fn extract(self, key: &[u8]) -> Option<&[u8]> {
        let length = match self {
            Self::Fixed(length) => usize::from(length),
            Self::Separator { byte, skip } => {
                let skip = usize::from(skip);
                skip + key.get(skip..)?.iter().position(|b| *b == byte)? + 1
            }
        };
        key.get(..length)
    }

    /// Returns the equivalent extractor for keys that have `bytes` additional leading bytes. Those
    /// bytes become part of the prefix.
    #[must_use]
    pub const fn with_offset(self, bytes: u16) -> Self {
        match self {
            Self::Fixed(length) => Self::Fixed(length.saturating_add(bytes)),
            Self::Separator { byte, skip } => Self::Separator {
                byte,
                skip: skip.saturating_add(bytes),
            },
        }
    }

    /// u8 kind, then `Fixed`: u16 length; `Separator`: u16 skip ‖ u8 byte.
    pub(crate) fn encode(self) -> [u8; 4] {
        let (kind, number, byte) = match self {
            Self::Fixed(length) => (FIXED, length, 0),
            Self::Separator { byte, skip } => (SEPARATOR, skip, byte),
        };
        let [low, high] = number.to_le_bytes();
        [kind, low, high, byte]
    }

    pub(crate) fn decode(data: &[u8]) -> Option<Self> {
        match *data {
            [FIXED, low, high, 0] => Some(Self::Fixed(u16::from_le_bytes([low, high]))),
            [SEPARATOR, low, high, byte] => Some(Self::Separator {
                byte,
                skip: u16::from_le_bytes([low, high]),
            }),
            _ => None,
        }
    }
}
