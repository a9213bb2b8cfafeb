//! Explains the cause of a trap to the handler's author.

use std::ops::Range;

use wasmtime::{ThrownException, Trap};

/// wasmtime 48 has no public type for this error, so its message is read instead. No upstream report is known. Match on
/// the type once it is exported.
const FAULT_ADDRESS: &str = "memory fault at wasm address 0x";

/// The addresses within 256 MiB of 2³². The stack in linear memory grows down towards address 0, so the stack pointer
/// wraps around to these addresses when it overflows.
const WRAPPED_STACK: Range<u64> = 0xf000_0000..0x1_1000_0000;

const STACK_REMEDY: &str =
    "recurse less, move large variables to the heap, or link with a larger stack (`-z stack-size=BYTES`)";

/// The remedy for a guest that can't wait for async WASI 0.3 functions.
pub(crate) const ASYNC_REMEDY: &str =
    "build it for the world `async-job-handler`, or as a command or service for WASI 0.3";

/// Returns the cause of a trap, with advice for the handler's author where wasmtime's message gives none.
pub(super) fn explained(error: &wasmtime::Error) -> String {
    if error.is::<ThrownException>() {
        return "it threw an uncaught exception".to_owned();
    }
    if error.downcast_ref() == Some(&Trap::CannotBlockSyncTask) {
        return format!("it tried to wait for an asynchronous function, but its export is synchronous; {ASYNC_REMEDY}");
    }
    let cause = error.root_cause().to_string();
    if error.downcast_ref() == Some(&Trap::MemoryOutOfBounds) {
        return match fault_address(error) {
            Some(address) if WRAPPED_STACK.contains(&address) => {
                format!("{cause} at {address:#x}: the stack in linear memory has probably overflowed; {STACK_REMEDY}")
            }
            Some(address) => format!("{cause} at {address:#x}"),
            None => format!(
                "{cause}, from a bad pointer or an overflow of the stack in linear memory; if it is the stack, \
                 {STACK_REMEDY}"
            ),
        };
    }
    // Interpreters resume from a snapshot taken when the component was built, but handles that were open during the
    // build no longer exist.
    if cause.contains("unknown handle index") {
        format!(
            "{cause}: a file or socket that was opened while the component was built is not open in an attempt; \
             open it in the handler, not at the top of a module"
        )
    } else {
        cause
    }
}

/// Returns the address of an access that was out of bounds. It is unknown if compiled code has checked the bounds
/// itself, as for `memory.fill`.
fn fault_address(error: &wasmtime::Error) -> Option<u64> {
    error.chain().find_map(|cause| {
        let text = cause.to_string();
        u64::from_str_radix(text.strip_prefix(FAULT_ADDRESS)?.split(' ').next()?, 16).ok()
    })
}
