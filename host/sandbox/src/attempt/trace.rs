//! The stack of a guest at the moment it trapped or was stopped, as text for its author.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;
use wasmtime::{Error, FrameInfo, Trap, WasmBacktrace};

use super::debug_info::{Address, DebugInfo};
use super::halt::{HostCall, Interrupt};
use crate::attempt_handle::AttemptHandle;
use crate::engine::code_settings::BACKTRACE_FRAMES;
use crate::load::names::{on_one_line, readable};
use crate::load::offsets;
use crate::script::language::Language;

/// The time limit for looking up the source lines of a backtrace. The attempt still occupies its slot during the
/// lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum number of frames shown. A run of equal frames counts as one.
const MAX_FRAMES: usize = 40;

/// How the line of a frame starts if its function has no name.
const UNNAMED: &str = "  at <wasm function ";

/// Name prefixes of the runtime functions that a panic or an abort passes through.
const PANIC_MACHINERY: [&str; 5] = ["std::", "core::", "alloc::", "__rustc::", "runtime."];

/// Formats the backtrace of `error`, innermost frame first, with one line per frame. Returns an empty string if there
/// is no backtrace. Source locations are included where known, unless the attempt was stopped.
pub(crate) async fn frames(error: &Error, debug_info: Option<&Arc<DebugInfo>>, handle: &AttemptHandle) -> String {
    let Some(backtrace) = error.downcast_ref::<WasmBacktrace>() else { return String::new() };
    let locations = match debug_info {
        Some(debug_info) => with_timeout(locations(addresses(backtrace), Arc::clone(debug_info)), handle).await,
        None => Vec::new(),
    };

    let locations = locations.into_iter().chain(std::iter::repeat(None));
    let frames: Vec<Frame> = backtrace.frames().iter().zip(locations).map(Frame::new).collect();

    let machinery = if error.is::<HostCall>() {
        usize::from(is_shim(&frames))
    } else {
        frames.iter().take_while(|frame| frame.is_machinery()).count()
    };
    let shown = if machinery < frames.len() { &frames[machinery..] } else { &frames[..] };
    let cut = if frames.len() == BACKTRACE_FRAMES {
        format!("\n  (only the innermost {BACKTRACE_FRAMES} frames are recorded)")
    } else {
        String::new()
    };
    lines(shown) + &cut
}

/// Returns whether the innermost frame has no name but its caller has one. Linkers generate such shims to call imports.
fn is_shim(frames: &[Frame]) -> bool {
    let is_unnamed = |frame: &Frame| frame.name.starts_with(offsets::UNNAMED);
    matches!(frames, [innermost, caller, ..] if is_unnamed(innermost) && !is_unnamed(caller))
}

/// The stack of a script, as its engine has reported it.
pub(crate) struct Sample {
    /// One line per frame.
    pub(crate) frames: String,
    pub(crate) taken_at: Instant,
}

/// Formats the stack of a script that `error` has ended. Its WebAssembly frames would show only the engine, so this
/// uses the latest `sample`. That is good enough to find a long computation or wait, but would mislead about any other
/// trap. An engine doesn't sample native code, so the text includes the sample's age.
pub(crate) fn script_frames(error: &Error, language: &Language, sample: Option<&Sample>) -> String {
    let is_exhausted = error.is::<Interrupt>() || error.downcast_ref() == Some(&Trap::OutOfFuel);
    let was_computing = error.is::<WasmBacktrace>() && !error.is::<HostCall>();
    if !is_exhausted || !(was_computing || language.samples_waits) {
        return String::new();
    }
    if let Some(sample) = sample
        && !sample.frames.is_empty()
    {
        let age = sample.taken_at.elapsed().as_millis();
        return format!("{}\n    (sampled {age} ms before the end)", script_lines(&sample.frames));
    }
    if was_computing { format!("\n    at {}", language.unreported_frame) } else { String::new() }
}

/// Puts a line break in front of each frame that an engine has reported.
pub(crate) fn script_lines(reported: &str) -> String {
    reported.lines().take(MAX_FRAMES).map(|line| format!("\n{}", on_one_line(line))).collect()
}

/// Formats one line per frame. Three or more equal frames in a row, as in a recursion, become one line with a count.
fn lines(frames: &[Frame]) -> String {
    let mut text = String::new();
    for run in frames.chunk_by(|one, next| one == next).take(MAX_FRAMES) {
        if run.len() > 2 {
            text.push_str(&format!("{}, and {} more times", run[0].line(), run.len() - 1));
        } else {
            text.extend(run.iter().map(Frame::line));
        }
    }
    text
}

/// Removes the frames of unnamed functions, which add nothing when the guest's language has printed its own trace.
pub(crate) fn named(frames: &str) -> String {
    let lines = frames.split_inclusive('\n').filter(|line| !line.starts_with(UNNAMED));
    let named: String = lines.collect();
    named.trim_end_matches('\n').to_owned()
}

/// Returns the output of `work`, or `T::default()` if `work` takes too long or the attempt is stopped.
async fn with_timeout<T: Default>(work: impl Future<Output = T>, handle: &AttemptHandle) -> T {
    tokio::select! {
        biased;
        () = handle.wait_for_stop() => T::default(),
        found = work => found,
        () = tokio::time::sleep(LOOKUP_TIMEOUT) => T::default(),
    }
}

/// Looks up source locations on a new thread. A runtime thread would delay other guests, and the runtime's blocking
/// threads may all be stuck on an unresponsive file system.
async fn locations(addresses: Vec<Address>, debug_info: Arc<DebugInfo>) -> Vec<Option<String>> {
    let (sender, locations) = oneshot::channel();
    let look_up = move || {
        let found = debug_info.locations(&addresses, || !sender.is_closed());
        _ = sender.send(found);
    };
    match std::thread::Builder::new().name("trace".into()).spawn(look_up) {
        Ok(_) => locations.await.unwrap_or_default(),
        Err(error) => {
            tracing::warn!("a trap is shown without source lines, because no thread could be started: {error}");
            Vec::new()
        }
    }
}

fn addresses(backtrace: &WasmBacktrace) -> Vec<Address> {
    let address = |frame: &FrameInfo| Address {
        module: frame.module().name().map(str::to_owned),
        function: frame.func_index(),
        offset: frame.func_offset(),
    };
    backtrace.frames().iter().map(address).collect()
}

/// Formats a frame's offset in the plugin's file, if its module is stripped.
fn offset(frame: &FrameInfo) -> Option<String> {
    let offset = offsets::in_file(frame.func_name()?, frame.func_offset()?)?;
    Some(format!("offset {offset:#x}"))
}

/// A function, and its location in the source or in the file.
#[derive(Debug, PartialEq, Eq)]
struct Frame {
    name: String,
    location: Option<String>,
}

impl Frame {
    fn new((frame, in_source): (&FrameInfo, Option<String>)) -> Self {
        let name = match frame.func_name() {
            Some(name) => readable(name),
            None => format!("{}{}>", offsets::UNNAMED, frame.func_index()),
        };
        Self { name, location: in_source.or_else(|| offset(frame)) }
    }

    fn is_machinery(&self) -> bool {
        self.name == "abort" || PANIC_MACHINERY.iter().any(|prefix| self.name.starts_with(prefix))
    }

    fn line(&self) -> String {
        let name = &self.name;
        match &self.location {
            Some(location) => format!("\n  at {name} ({})", on_one_line(location)),
            None => format!("\n  at {name}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{AttemptHandle, Frame, lines, named, with_timeout};

    #[tokio::test]
    async fn a_lookup_that_hangs_is_abandoned_after_a_timeout_and_on_stop() {
        let handle = AttemptHandle::default();
        assert_eq!(with_timeout(std::future::ready(7), &handle).await, 7);
        assert_eq!(with_timeout(std::future::pending::<u32>(), &handle).await, 0);
        handle.stop();
        let never_polled = std::future::poll_fn(|_| panic!("the lookup was started after the stop"));
        assert_eq!(with_timeout::<u32>(never_polled, &handle).await, 0);
    }

    #[test]
    fn unnamed_functions_are_left_out_beside_a_trace_of_the_language() {
        let frames =
            "\n  at <wasm function 31>\n  at handle (handler.c:7:3)\n  at <wasm function 29>, and 4 more times";
        assert_eq!(named(frames), "\n  at handle (handler.c:7:3)");
        assert_eq!(named("\n  at <wasm function 31>"), "");
        assert_eq!(named(""), "");
    }

    #[test]
    fn a_recursion_is_shown_once() {
        let frame = |name: &str| Frame { name: name.to_owned(), location: None };
        let frames = ["leaf", "deeper", "deeper", "deeper", "twice", "twice", "handle"].map(frame);
        assert_eq!(lines(&frames), "\n  at leaf\n  at deeper, and 2 more times\n  at twice\n  at twice\n  at handle");
    }
}
