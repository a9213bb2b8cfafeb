//! Runs a hook when the process dies of an abort or a fault.
//!
//! Guests trap through the same signals. wasmtime handles guest traps and passes other signals to the handler that was
//! installed before its own, so this handler only sees real crashes. It is installed by hand, because signal libraries
//! either refuse these signals or don't use the alternate stack, which a stack overflow needs.

#![expect(unsafe_code, reason = "wasmtime passes on faults only to a raw signal handler")]

use std::ffi::{c_int, c_void};
use std::mem;
use std::sync::OnceLock;

type Handler = extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void);

const SIGNALS: [c_int; 5] = [libc::SIGABRT, libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE];

/// The signal handlers that [`handle`] replaced. The standard library installs one that reports stack overflows.
static PREVIOUS: OnceLock<[(c_int, Option<Handler>); 5]> = OnceLock::new();

static HOOK: OnceLock<Box<dyn Fn(c_int) + Send + Sync>> = OnceLock::new();

/// Handles SIGABRT, SIGSEGV, SIGBUS, SIGILL and SIGFPE by calling the [`on_crash`] hook and then dying of the signal.
///
/// Call this before the process creates its first wasmtime engine. Otherwise, a guest's trap ends the process.
pub fn install_crash_handler() {
    PREVIOUS.get_or_init(|| SIGNALS.map(|signal| (signal, install(signal))));
}

/// Sets the hook that receives the number of the fatal signal. It must not allocate or wait for a lock.
///
/// Does nothing without [`install_crash_handler`], or if there is a hook already.
pub fn on_crash(hook: impl Fn(i32) + Send + Sync + 'static) {
    if PREVIOUS.get().is_some() {
        _ = HOOK.set(Box::new(hook));
    }
}

fn install(signal: c_int) -> Option<Handler> {
    // SAFETY: An all-zero `sigaction` is valid and has an empty mask. `handle` has the signature that SA_SIGINFO
    // requires, and so does any previous handler with that flag, other than the two special values.
    unsafe {
        let mut action: libc::sigaction = mem::zeroed();
        let mut previous: libc::sigaction = mem::zeroed();
        action.sa_sigaction = handle as Handler as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK | libc::SA_NODEFER;
        libc::sigaction(signal, &action, &mut previous);

        let is_function = ![libc::SIG_DFL, libc::SIG_IGN].contains(&previous.sa_sigaction);
        if is_function && previous.sa_flags & libc::SA_SIGINFO != 0 {
            Some(mem::transmute::<usize, Handler>(previous.sa_sigaction))
        } else {
            None
        }
    }
}

extern "C" fn handle(signal: c_int, info: *mut libc::siginfo_t, context: *mut c_void) {
    if let Some(hook) = HOOK.get() {
        hook(signal);
    }
    // SAFETY: These functions are async-signal-safe, and the previous handler gets the kernel's arguments unchanged.
    unsafe {
        // Restore the default action for SIGABRT, because the previous handler may call `abort`. That would otherwise
        // run this handler again, on an alternate stack that may be too small for both calls.
        libc::signal(libc::SIGABRT, libc::SIG_DFL);
        if let Some(handlers) = PREVIOUS.get()
            && let Some((_, Some(previous))) = handlers.iter().find(|(handled, _)| *handled == signal)
        {
            previous(signal, info, context);
        }
        libc::signal(signal, libc::SIG_DFL);
        libc::raise(signal);
        // The kernel ignores the raised signal if this is process 1, as in a container. In that case, exit with the
        // status that a shell reports for a process that the signal killed.
        libc::_exit(128 + signal);
    }
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    use rustix::process::{Resource, Rlimit, setrlimit};

    use super::*;

    fn recurse(depth: u64) -> u64 {
        if black_box(true) { black_box(recurse(depth + 1)) } else { depth }
    }

    /// The test runs itself again in a child process, and the child crashes.
    #[test]
    fn an_abort_and_a_stack_overflow_reach_the_hook() {
        if let Ok(how) = std::env::var("JOBQ_TEST_CRASH") {
            setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) }).unwrap();
            install_crash_handler();
            on_crash(|_| _ = rustix::io::write(std::io::stderr(), b"hook\n"));
            let _engine = wasmtime::Engine::default();
            if how == "overflow" {
                recurse(0);
            }
            std::process::abort();
        }
        for how in ["abort", "overflow"] {
            let mut child = Command::new(std::env::current_exe().unwrap());
            let output = child.arg("a_stack_overflow_reach_the_hook").env("JOBQ_TEST_CRASH", how).output().unwrap();
            let stderr = String::from_utf8_lossy(&output.stderr);
            assert_eq!(output.status.signal(), Some(libc::SIGABRT), "{stderr}");
            assert!(stderr.starts_with("hook\n"), "{stderr}");
            assert_eq!(stderr.contains("has overflowed its stack"), how == "overflow", "{stderr}");
        }
    }
}
