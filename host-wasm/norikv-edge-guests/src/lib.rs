#![doc = include_str!("../README.md")]
#![cfg(target_family = "wasm")]

#[cfg(feature = "command")]
mod command;
#[cfg(feature = "faults")]
mod faults;
#[cfg(any(
    feature = "faults",
    feature = "settings",
    feature = "spin",
    feature = "visits"
))]
mod http;
#[cfg(feature = "settings")]
mod settings;
#[cfg(feature = "spin")]
mod spin;
#[cfg(feature = "visits")]
mod visits;
