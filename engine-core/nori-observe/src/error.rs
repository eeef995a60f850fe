//! Errors from registering a metric.

use alloc::boxed::Box;

use crate::Kind;

/// The reason why a metric could not be set up. The meter is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The metric name does not match `[a-zA-Z_:][a-zA-Z0-9_:]*`.
    #[error("`{0}` is not a valid metric name")]
    InvalidName(Box<str>),
    /// A counter's name ends in `_total`. Encoders add that suffix themselves.
    #[error("the counter `{0}` must not end in `_total`, which encoders add")]
    TotalSuffix(Box<str>),
    /// A timer's name does not end in `_seconds`, the unit in which it is exported.
    #[error("the timer `{0}` must end in `_seconds`")]
    SecondsSuffix(Box<str>),
    /// A label name does not match `[a-zA-Z_][a-zA-Z0-9_]*`, begins with `__`, or is `le`.
    #[error("`{0}` is not a valid label name")]
    InvalidLabel(Box<str>),
    /// The same label name appears twice in one metric.
    #[error("the label `{0}` is given twice")]
    DuplicateLabel(Box<str>),
    /// A series with the same name and labels is already registered.
    #[error("`{0}` is already registered with these labels")]
    Duplicate(Box<str>),
    /// The name is already registered as a different kind of metric.
    #[error("`{name}` is already registered as a {registered}")]
    KindMismatch {
        /// The requested name.
        name: Box<str>,
        /// The kind that is already registered under this name.
        registered: Kind,
    },
    /// The name is already registered with a different help text or unit.
    #[error("`{0}` is already registered with a different help text or unit")]
    DescriptionMismatch(Box<str>),
    /// One of the metric's exported sample names already belongs to another metric. For example, a
    /// gauge named `x_count` conflicts with a histogram named `x`.
    #[error("`{0}` conflicts with the exported sample names of another metric")]
    Clash(Box<str>),
    /// The bucket bounds are empty, not finite, negative or not strictly ascending.
    #[error(
        "the bounds of `{0}` must be one or more finite, non-negative numbers in ascending order"
    )]
    InvalidBounds(Box<str>),
    /// The metric is already registered or has chosen bounds, so its bounds can no longer change.
    #[error("`{0}` already has other bounds; set them once, before it is registered")]
    BoundsFixed(Box<str>),
}
