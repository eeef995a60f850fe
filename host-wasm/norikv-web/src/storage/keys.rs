//! The keys and values of the load.

use norikv_types::Prng;

const WORDS: &str = "apple bean cherry date endive fig grape hazel iris juniper kelp lemon mango \
    nori olive pear quince rice sage thyme udon vanilla walnut xigua yam zest";
const PER_WORD: usize = 16;
pub(super) const KEYS: usize = 26 * PER_WORD;
const VALUE_BYTES: usize = 512;

/// All keys, ascending.
#[derive(Debug)]
pub(super) struct Keys(pub(super) Vec<String>);

impl Keys {
    pub(super) fn new() -> Self {
        let numbered = |word| (0..PER_WORD).map(move |nth| format!("{word}-{nth:02}"));
        Self(WORDS.split(' ').flat_map(numbered).collect())
    }

    pub(super) fn get(&self, rank: usize) -> &[u8] {
        self.0[rank].as_bytes()
    }

    /// How many keys are smaller than `key`.
    pub(super) fn rank(&self, key: &[u8]) -> usize {
        self.0.partition_point(|own| own.as_bytes() < key)
    }
}

/// Draws a rank. Half of the draws fall into the eighth of the keys that begins at `hot`.
pub(super) fn draw(prng: &mut Prng, hot: usize) -> usize {
    let (from, len) = if prng.below(2) == 0 {
        (hot, KEYS / 8)
    } else {
        (0, KEYS)
    };
    from + usize::try_from(prng.below(len as u64)).unwrap_or(0)
}

/// The value that `record` writes. Its last bytes are not zero, so a tear always changes them.
pub(super) fn value(record: u32) -> Vec<u8> {
    (!record).to_le_bytes().repeat(VALUE_BYTES / 4)
}

/// The record that wrote a value, or a batch that ends in one.
pub(super) fn record_of(bytes: &[u8]) -> Option<u32> {
    bytes.last_chunk().map(|end| !u32::from_le_bytes(*end))
}
