#![doc = include_str!("../README.md")]
#![no_std]
#![forbid(unsafe_code)]

#[cfg(any(unix, windows))]
extern crate std;

#[cfg(any(unix, windows))]
pub mod budget;
