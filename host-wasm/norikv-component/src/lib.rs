#![doc = include_str!("../README.md")]
//!
//! **Invariant: a component imports what its world declares and nothing else.** So it runs the same
//! in every runtime. For WebAssembly it is built without `std`, because `std` offers no files,
//! clocks or threads on that target.
#![cfg_attr(target_arch = "wasm32", no_std)]

extern crate alloc;

#[cfg(any(
    feature = "sim",
    feature = "store",
    feature = "filesystem",
    feature = "load"
))]
mod bindings;
#[cfg(all(feature = "filesystem", not(feature = "store")))]
mod checks;
#[cfg(feature = "filesystem")]
mod filesystem;
#[cfg(target_arch = "wasm32")]
mod host;
#[cfg(feature = "load")]
mod load;
#[cfg(feature = "sim")]
mod sim;
#[cfg(feature = "store")]
mod store;

/// The type that implements the component's exports.
#[cfg(any(
    feature = "sim",
    feature = "store",
    feature = "filesystem",
    feature = "load"
))]
struct Component;
