//! Checks the tables in `docs/formats/` against the enums that postcard encodes.
//!
//! Postcard writes a variant as its position in the enum. Serde lists the variants, so a new one
//! without a row fails these tests.

pub(crate) mod scripted;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use serde::de::value::Error;
use serde::de::{Deserialize, Deserializer, Error as _, Visitor};

use crate::command::Operation;
use crate::wire::{Item, Work};

const PEER_FRAMES: &str = include_str!("../../../docs/formats/peer-frames.md");
const STATE: &str = include_str!("../../../docs/formats/state.md");

#[test]
fn every_frame_item_is_documented_with_its_number() {
    let documented: Vec<_> = rows(PEER_FRAMES, "item").map(|(item, _)| item).collect();
    assert_eq!(documented, numbered::<Item>());
}

#[test]
fn every_kind_of_forwarded_work_is_documented_with_its_number() {
    let documented: Vec<_> = rows(PEER_FRAMES, "work").map(|(work, _)| work).collect();
    assert_eq!(documented, numbered::<Work>());
}

#[test]
fn every_operation_is_documented_with_its_first_byte() {
    let documented: Vec<_> = rows(STATE, "operation")
        .map(|(name, layout)| (name.replace(' ', ""), layout))
        .map(|(name, layout)| format!("{name} {}", layout.split(' ').next().unwrap()))
        .collect();
    let encoded: Vec<_> = (variants::<Operation>().iter().enumerate())
        .map(|(number, name)| format!("{} `{number:02x}`", name.to_lowercase()))
        .collect();
    assert_eq!(documented, encoded);
}

/// The bytes of the `nth` example of `peer-frames.md`, from 0. Each line begins with bytes in hex.
pub(crate) fn example_of_peer_frames(nth: usize) -> Vec<u8> {
    let byte = |word: &str| {
        u8::from_str_radix(word, 16)
            .ok()
            .filter(|_| word.len() == 2)
    };
    let lines = PEER_FRAMES.split("```").nth(2 * nth + 1).unwrap().lines();
    lines
        .flat_map(|line| line.split_whitespace().map_while(byte))
        .collect()
}

/// The first two cells of each row of the table whose first column is headed `heading`.
pub(crate) fn rows<'a>(page: &'a str, heading: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let (_, table) = page.split_once(&format!("\n| {heading} |")).unwrap();
    let rows = table.lines().skip(2);
    rows.take_while(|row| row.starts_with('|')).map(|row| {
        let mut cells = row.split('|').skip(1).map(str::trim);
        (cells.next().unwrap(), cells.next().unwrap())
    })
}

/// The variants of the enum `T` with their numbers, such as `0 Raft`.
fn numbered<T: Deserialize<'static>>() -> Vec<String> {
    let variants = variants::<T>().iter().enumerate();
    variants
        .map(|(number, name)| format!("{number} {name}"))
        .collect()
}

/// The names of the variants of the enum `T`, in order.
fn variants<T: Deserialize<'static>>() -> &'static [&'static str] {
    let mut names = None;
    assert!(T::deserialize(VariantNames(&mut names)).is_err());
    names.unwrap()
}

/// A deserializer without data. It only records the variants that an enum tells it.
struct VariantNames<'a>(&'a mut Option<&'static [&'static str]>);

impl<'de> Deserializer<'de> for VariantNames<'_> {
    type Error = Error;

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        *self.0 = Some(variants);
        self.deserialize_any(visitor)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _visitor: V) -> Result<V::Value, Error> {
        Err(Error::custom("there is no data"))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map struct identifier ignored_any
    }
}
