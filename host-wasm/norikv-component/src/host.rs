//! The allocator and the panic handler, which `std` would otherwise provide.

#[global_allocator]
static MEMORY: dlmalloc::GlobalDlmalloc = dlmalloc::GlobalDlmalloc;

/// Traps, so that the host terminates the instance.
#[panic_handler]
fn panic(_why: &core::panic::PanicInfo<'_>) -> ! {
    core::arch::wasm32::unreachable()
}
