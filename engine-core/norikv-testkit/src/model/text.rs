//! A key with a string value that supports appends.

use alloc::string::String;
use alloc::sync::Arc;

use super::Model;

/// A key that holds a string: get, put, append. Empty at first; a key that was never written and
/// one that holds the empty string are the same.
#[derive(Debug, Clone, Copy, Default)]
pub struct TextKey;

/// An operation on the key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextInput {
    /// Reads the value.
    Get,
    /// Writes this value.
    Put(String),
    /// Appends this to the value.
    Append(String),
}

/// A response of the key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextOutput {
    /// The value that a get returned.
    Holds(String),
    /// The put or append succeeded.
    Done,
}

impl TextKey {
    /// The model.
    #[must_use]
    pub const fn new() -> Self {
        Self
    }
}

impl Model for TextKey {
    type Input = TextInput;
    type Output = TextOutput;
    type State = Arc<str>;

    fn initial(&self) -> Arc<str> {
        Arc::from("")
    }

    fn step(
        &self,
        state: &Arc<str>,
        input: &TextInput,
        output: Option<&TextOutput>,
    ) -> Option<Arc<str>> {
        match (input, output) {
            (TextInput::Get, None) => Some(Arc::clone(state)),
            (TextInput::Get, Some(TextOutput::Holds(seen))) => {
                (**state == **seen).then(|| Arc::clone(state))
            }
            (TextInput::Put(text), None | Some(TextOutput::Done)) => Some(Arc::from(text.as_str())),
            (TextInput::Append(text), None | Some(TextOutput::Done)) => {
                let mut longer = String::with_capacity(state.len() + text.len());
                longer.push_str(state);
                longer.push_str(text);
                Some(Arc::from(longer))
            }
            (TextInput::Get, Some(TextOutput::Done))
            | (TextInput::Put(_) | TextInput::Append(_), Some(TextOutput::Holds(_))) => None,
        }
    }

    fn is_read(&self, input: &TextInput, _: &TextOutput) -> bool {
        matches!(input, TextInput::Get)
    }
}

#[cfg(test)]
mod tests;
