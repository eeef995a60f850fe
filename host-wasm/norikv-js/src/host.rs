//! Time and randomness of the JavaScript runtime.

use std::sync::atomic::{AtomicU64, Ordering};

use nori_env::{Clock, Entropy};
use norikv_types::{Mono, WallMs};
use wasm_bindgen::prelude::wasm_bindgen;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = performance, js_name = now)]
    fn monotonic_ms() -> f64;
    #[wasm_bindgen(js_namespace = Date, js_name = now)]
    fn wall_ms() -> f64;
    // workerd has no `crypto` outside a request. The engine's numbers need only be unique.
    #[wasm_bindgen(js_namespace = Math)]
    fn random() -> f64;
}

#[derive(Debug, Default)]
pub(crate) struct Host {
    /// The engine's time never goes back. A time to live must count from that time, or a value
    /// would be born expired after the clock is set back.
    latest_ms: AtomicU64,
}

impl Clock for Host {
    fn now(&self) -> Mono {
        Mono::from_nanos(integer(monotonic_ms() * 1e6))
    }

    fn wall(&self) -> WallMs {
        let now = integer(wall_ms());
        WallMs(self.latest_ms.fetch_max(now, Ordering::Relaxed).max(now))
    }
}

impl Entropy for Host {
    fn draw(&self) -> u64 {
        let half = || integer(random() * f64::from(u32::MAX));
        half() << 32 | half()
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "JavaScript has only floats, and these are not negative"
)]
pub(crate) const fn integer(number: f64) -> u64 {
    number as u64
}
