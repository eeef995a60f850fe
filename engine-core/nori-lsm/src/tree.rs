//! What is on disk.

pub(crate) mod cells;
pub(crate) mod gaps;
pub(crate) mod guards;
pub(crate) mod heat;
pub(crate) mod levels;
pub(crate) mod manifest;
pub(crate) mod run_writer;
pub(crate) mod table_file;
pub(crate) mod value_file;
pub(crate) mod value_usage;
pub(crate) mod value_writer;
pub(crate) mod version_edit;
