//! Tidies the heap before the engine's memory is saved.

use core::arch::wasm32::memory_size;
use std::ffi::c_void;

unsafe extern "C" {
    fn malloc(size: usize) -> *mut c_void;
    fn free(block: *mut c_void);
}

/// Free blocks of at least this many bytes stay free.
const LARGE: usize = 64 << 10;

/// Zeroes the free memory, and allocates its small holes for good.
///
/// Zeros cost nothing in the engine's file. Without the holes, a script's objects share a few pages instead of being
/// scattered over the heap, so its snapshot is smaller and the host has fewer pages to reset after an attempt.
pub(crate) fn prepare_for_snapshot() {
    let mut large = Vec::with_capacity(memory_size::<0>());
    let end = memory_size::<0>() << 16;
    for size in [LARGE, 4096, 512, 64, 8] {
        loop {
            // SAFETY: each block is written within its size, and freed at most once.
            let block = unsafe { malloc(size) };
            if block.addr() + size > end {
                // SAFETY: as above.
                unsafe { free(block) };
                break;
            }
            // SAFETY: as above.
            unsafe { std::hint::black_box(block).write_bytes(0, size) };
            if size == LARGE {
                large.push(block);
            }
        }
    }
    for block in large {
        // SAFETY: as above.
        unsafe { free(std::hint::black_box(block)) };
    }
}
