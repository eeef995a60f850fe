//! How a table is built.

use crate::PrefixExtractor;

/// Options for building a table. Readers do not need them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableOptions {
    /// The maximum size of a data block in bytes, before compression. A larger entry gets a block
    /// of its own.
    pub block_bytes: u32,
    /// The size in bytes at which an index partition is closed and the next one is started.
    pub index_block_bytes: u32,
    /// The number of entries between restart points in data blocks.
    pub restart_interval: u32,
    /// The number of filter bits per distinct user key (and per prefix). 0 disables the filter.
    pub bits_per_key: u32,
    /// The kind of filter to build.
    pub filter: FilterKind,
    /// Whether to build one filter per index partition instead of one for the table. A table's
    /// filter stays in memory while the table is open, whereas partition filters go through the
    /// cache.
    pub partition_filters: bool,
    /// Selects key prefixes to add to the filters in addition to whole keys, for use by
    /// [`Table::may_contain_prefix`](crate::Table::may_contain_prefix).
    pub prefix_extractor: Option<PrefixExtractor>,
    /// Whether to add a hash index to each data block. It costs about one byte per key and saves
    /// the binary search in a get.
    pub hash_index: bool,
    /// How data blocks are compressed. A block that shrinks by less than an eighth is stored
    /// uncompressed.
    pub compression: Compression,
}

/// The kind of filter that a table uses to skip lookups of absent keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum FilterKind {
    /// A blocked Bloom filter. It is fast to build, and has a false positive rate of 1% at 10 bits
    /// per key.
    Bloom,
    /// A binary fuse filter. It is slower to build, and has a false positive rate of 0.4% at 10
    /// bits per key. Each additional bit halves that rate.
    Fuse,
}

/// How data blocks are compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compression {
    /// No compression.
    None,
    /// The LZ4 block format.
    Lz4,
}

impl Default for TableOptions {
    fn default() -> Self {
        Self {
            block_bytes: 4096,
            index_block_bytes: 4096,
            restart_interval: 16,
            bits_per_key: 10,
            filter: FilterKind::Fuse,
            partition_filters: false,
            prefix_extractor: None,
            hash_index: false,
            compression: Compression::Lz4,
        }
    }
}
