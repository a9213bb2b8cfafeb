//! What the daemon needs from the operating system beyond POSIX.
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
pub(crate) use self::system::{KNOWS_SOCKET_OWNERS, access_list, socket_owner};
