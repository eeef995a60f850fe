//! Keeps answers within what gRPC clients accept by default: 4 MiB a message, 8 KiB of trailers.
//!
//! The node bounds the other answers. A transaction or any get reads 1 MiB. A watch's page has 1 MiB
//! and the events of one more transaction, which has 2 MiB.

use norikv_api::ErrorBody;

/// Shortens an error's message, which may quote any amount of the request.
pub(crate) fn fit_error(mut error: ErrorBody) -> ErrorBody {
    error.message = fit_text(error.message);
    error
}

/// Leaves out the middle of a long text, since its end says what to do.
pub(crate) fn fit_text(text: String) -> String {
    if text.len() <= TEXT_BYTES_MAX {
        return text;
    }
    let head = text.floor_char_boundary(TEXT_BYTES_MAX / 2);
    let tail = text.ceil_char_boundary(text.len() - TEXT_BYTES_MAX / 2);
    format!("{}…{}", &text[..head], &text[tail..])
}

/// The limit of a message in either direction.
pub(crate) const MESSAGE_BYTES_MAX: usize = 4 << 20;
/// The limit for the keys and values of a page. The node must end the page itself, since the cursor
/// may hold a hash of its items.
pub(crate) const PAGE_BYTES_MAX: usize =
    MESSAGE_BYTES_MAX - PAGE_ITEMS_MAX * ITEM_BYTES - ENVELOPE_BYTES;
/// The node's limit.
const PAGE_ITEMS_MAX: usize = 10_000;
/// Covers an item's version and expiry, and the tags and lengths of its fields.
const ITEM_BYTES: usize = 48;
/// Covers the cursor of 1,024 groups, the other fields of a page, and the `Outcome` around it on a stream.
const ENVELOPE_BYTES: usize = 20 << 10;
/// Each of the 4,096 results of a batch has 1 KiB, for this text and the error's other fields.
const TEXT_BYTES_MAX: usize = 640;
