//! What the sandbox needs from the operating system beyond POSIX.
//!
//! Both modules have the same interface. The `portable` feature selects `portable` on Linux, so that tests can run it.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
use self::linux as system;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
use self::portable as system;
pub(crate) use self::system::{
    EmptyDir, anonymous_file, be_writable_only_when_sent, create_linkable, fd_limit, give_up_sending_after, groups,
    is_mounted_noexec, limit_memory, link_open_file, mapping_limit, private_memory,
};
pub use self::system::{HIDDEN_PARENTS, PROCESS_DIRS, is_being_written, set_thread_nice};
