//! Measures how much the current thread has allocated, which other tests don't affect.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

/// What a typical allocator adds to each allocation.
const HEADER: isize = 16;

thread_local! {
    static ALLOCATED: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
}

struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

fn count(bytes: isize) {
    ALLOCATED.set(ALLOCATED.get() + bytes);
    PEAK.set(PEAK.get().max(ALLOCATED.get()));
}

#[expect(unsafe_code, reason = "an allocator can't be written without it")]
// SAFETY: every method passes its arguments to the system's allocator unchanged, and counting doesn't allocate.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size().cast_signed() + HEADER);
        // SAFETY: the caller has the same obligations.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(-layout.size().cast_signed() - HEADER);
        // SAFETY: the caller has the same obligations.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(size.cast_signed() - layout.size().cast_signed());
        // SAFETY: the caller has the same obligations.
        unsafe { System.realloc(pointer, layout, size) }
    }
}

/// Runs `work`, and returns the most bytes that it has had allocated on this thread.
pub(super) async fn peak_during<T>(work: impl Future<Output = T>) -> (T, usize) {
    let before = ALLOCATED.get();
    PEAK.set(before);
    let output = work.await;
    (output, (PEAK.get() - before).cast_unsigned())
}
