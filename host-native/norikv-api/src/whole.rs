//! Deserializes integers that clients may write as floats. In JSON, `1500.0` is the same number as
//! `1500` (RFC 8259 §6).

use core::fmt;

use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer};

/// A non-negative whole number, with or without a decimal point.
pub(crate) fn number<'de, D, N>(from: D) -> Result<N, D::Error>
where
    D: Deserializer<'de>,
    N: TryFrom<u64>,
{
    Whole::deserialize(from)?.narrow()
}

/// Like [`number`], for an optional field.
pub(crate) fn some_number<'de, D, N>(from: D) -> Result<Option<N>, D::Error>
where
    D: Deserializer<'de>,
    N: TryFrom<u64>,
{
    let number = Option::<Whole>::deserialize(from)?;
    number.map(Whole::narrow).transpose()
}

/// Like [`number`], for a list.
pub(crate) fn numbers<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<u64>, D::Error> {
    let numbers = Vec::<Whole>::deserialize(from)?;
    Ok(numbers.into_iter().map(|Whole(number)| number).collect())
}

struct Whole(u64);

impl Whole {
    fn narrow<N: TryFrom<u64>, E: Error>(self) -> Result<N, E> {
        let Self(number) = self;
        N::try_from(number).map_err(|_large| E::custom(format_args!("{number} is too large")))
    }
}

impl<'de> Deserialize<'de> for Whole {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_u64(WholeVisitor)
    }
}

struct WholeVisitor;

impl Visitor<'_> for WholeVisitor {
    type Value = Whole;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a non-negative whole number")
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Whole, E> {
        Ok(Whole(number))
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<Whole, E> {
        if number.fract() != 0.0 || !(0.0..=EXACT_MAX).contains(&number) {
            return Err(E::invalid_type(serde::de::Unexpected::Float(number), &self));
        }
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "whole, and within the range"
        )]
        Ok(Whole(number as u64))
    }
}

/// 2⁵³. A float above this limit may be the result of rounding a different integer.
const EXACT_MAX: f64 = 9_007_199_254_740_992.0;

#[cfg(test)]
mod tests;
