//! Rows as spreadsheets write them: a quoted field may hold separators and line ends.

use super::Step;

/// The state of a scan of rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::import) struct Rows {
    separator: u8,
    /// Whether a space after each separator is ignored.
    spaced: bool,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// At the beginning of a row.
    Row,
    /// After a separator.
    Field,
    /// After a separator and its space.
    Spaced,
    /// In an unquoted field, where a quote is an ordinary character.
    Plain,
    Quoted,
    /// After a quote in a quoted field. A second quote makes an escaped quote, and any other byte
    /// ends the quoted part.
    Quote,
}

impl Rows {
    /// Rows whose fields are separated by `separator`, and by a space too when `spaced`.
    pub(in crate::import) const fn new(separator: u8, spaced: bool) -> Self {
        Self {
            separator,
            spaced,
            state: State::Row,
        }
    }

    pub(super) fn step(&mut self, byte: u8) -> Step {
        if self.state == State::Quoted {
            if byte == b'"' {
                self.state = State::Quote;
            }
            return Step::Keep;
        }
        if matches!(byte, b'\n' | b'\r') {
            self.state = State::Row;
            return Step::DropAndEnd;
        }
        if byte == self.separator {
            self.state = State::Field;
            return Step::Keep;
        }
        self.state = match (self.state, byte) {
            (State::Field, b' ') if self.spaced => {
                self.state = State::Spaced;
                return Step::Drop;
            }
            (State::Row | State::Field | State::Spaced | State::Quote, b'"') => State::Quoted,
            _ => State::Plain,
        };
        Step::Keep
    }
}
