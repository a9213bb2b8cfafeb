//! Records where a guest spends its time, with wasmtime's profiler.
//!
//! That profiler needs the guest's store, which isn't accessible while the guest waits. A wait is therefore recorded
//! when it ends, and its times and its name are added when the profile is written. The format is described at
//! <https://github.com/firefox-devtools/profiler/blob/main/src/types/profile.ts>.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde_json::{Value, json};
use wasmtime::{AsContext, CallHook, GuestProfiler};

use crate::engine::ticker::TICK;
use crate::load::names::readable;

/// The most host calls that get a marker, which bounds the size of a profile.
const MAX_MARKERS: usize = 100_000;

/// Samples a guest's stack every 5 ms, and marks the host calls in which it can wait. See
/// [`Plugin::profiler`](crate::Plugin::profiler).
#[derive(Debug)]
pub struct Profiler(Mutex<Option<Recording>>);

#[derive(Debug)]
struct Recording {
    profiler: GuestProfiler,
    start: Instant,
    /// The time that the samples cover.
    sampled: Duration,
    /// For each sample, the host call that the guest was waiting in, if any.
    waits: Vec<Option<&'static str>>,
    /// When the guest was last observed, relative to `start`.
    observed: Duration,
    markers: Vec<Marker>,
}

#[derive(Debug)]
struct Marker {
    name: &'static str,
    start: Duration,
}

impl Profiler {
    pub(crate) fn new(profiler: GuestProfiler) -> Self {
        let start = Instant::now();
        let recording = Recording {
            profiler,
            start,
            sampled: Duration::ZERO,
            waits: Vec::new(),
            observed: Duration::ZERO,
            markers: Vec::new(),
        };
        Self(Mutex::new(Some(recording)))
    }

    /// Ends the recording, and writes it in the format of the Firefox Profiler.
    ///
    /// # Errors
    ///
    /// Fails if `output` does, or if the profile has already been written.
    pub fn finish(&self, output: impl io::Write) -> io::Result<()> {
        let recording = self.0.lock().take().ok_or_else(|| io::Error::other("the profile has already been written"))?;
        let mut json = Vec::new();
        recording.profiler.finish(&mut json).map_err(io::Error::other)?;

        let mut profile: Value = serde_json::from_slice(&json)?;
        let thread = profile.pointer_mut("/threads/0").ok_or(io::ErrorKind::InvalidData)?;
        demangle(thread).ok_or(io::ErrorKind::InvalidData)?;
        space_samples(thread).ok_or(io::ErrorKind::InvalidData)?;
        add_waits(thread, &recording.waits).ok_or(io::ErrorKind::InvalidData)?;
        complete_markers(thread, &recording.markers).ok_or(io::ErrorKind::InvalidData)?;
        Ok(serde_json::to_writer(output, &profile)?)
    }

    /// Attributes the time since the previous observation to the guest's current stack. If that time was spent in a
    /// host call that can wait, `wait` is its name.
    ///
    /// This is called whenever control passes between the guest and the host, which includes every epoch tick.
    pub(crate) fn observe(&self, store: impl AsContext, wait: Option<&'static str>) {
        let Some(recording) = &mut *self.0.lock() else { return };
        let now = recording.start.elapsed();
        let cpu_time = if wait.is_some() { Duration::ZERO } else { TICK };
        while recording.sampled + TICK <= now {
            recording.profiler.sample(&store, cpu_time);
            recording.sampled += TICK;
            recording.waits.push(wait);
        }

        if let Some(name) = wait
            && recording.markers.len() < MAX_MARKERS
        {
            recording.profiler.call_hook(&store, CallHook::CallingHost);
            recording.profiler.call_hook(&store, CallHook::ReturningFromHost);
            recording.markers.push(Marker { name, start: recording.observed });
        }
        recording.observed = now;
    }
}

fn column<'a>(thread: &'a mut Value, pointer: &str) -> Option<&'a mut Vec<Value>> {
    thread.pointer_mut(pointer)?.as_array_mut()
}

fn millis(duration: Duration) -> Value {
    (duration.as_secs_f64() * 1000.0).into()
}

/// Demangles the function names. wasmtime can do this too, but it doesn't limit the time spent on a hostile name.
fn demangle(thread: &mut Value) -> Option<()> {
    for string in column(thread, "/stringArray")? {
        *string = readable(string.as_str()?).into();
    }
    Some(())
}

fn space_samples(thread: &mut Value) -> Option<()> {
    column(thread, "/samples/timeDeltas")?.fill(millis(TICK));
    Some(())
}

/// Puts the host call on top of the stack of each sample that was waiting in one, so that the call tree shows it.
fn add_waits(thread: &mut Value, waits: &[Option<&'static str>]) -> Option<()> {
    let mut frames = BTreeMap::new();
    for name in waits.iter().flatten() {
        if !frames.contains_key(name) {
            frames.insert(name, add_frame(thread, name)?);
        }
    }

    let mut stacks = BTreeMap::new();
    for (sample, wait) in waits.iter().enumerate() {
        let Some(name) = wait else { continue };
        let caller = column(thread, "/samples/stack")?.get(sample)?.as_u64();
        let stack = match stacks.entry((caller, name)) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(new) => {
                *new.insert(add_row(thread, "stackTable", &json!({ "prefix": caller, "frame": frames[name] }))?)
            }
        };
        column(thread, "/samples/stack")?[sample] = stack.into();
    }
    Some(())
}

fn add_frame(thread: &mut Value, name: &str) -> Option<u64> {
    let name = add_string(thread, name)?;
    let function = json!({ "name": name, "isJS": false, "relevantForJS": false, "resource": -1 });
    let function = add_row(thread, "funcTable", &function)?;
    let frame = json!({ "func": function, "address": -1, "inlineDepth": 0, "category": 0, "subcategory": 0 });
    add_row(thread, "frameTable", &frame)
}

/// Appends a row to a table of columns, and returns its index. A column that `row` lacks gets a null.
fn add_row(thread: &mut Value, table: &str, row: &Value) -> Option<u64> {
    let table = thread.get_mut(table)?.as_object_mut()?;
    for (name, column) in table.iter_mut() {
        if let Value::Array(cells) = column {
            cells.push(row[name].clone());
        }
    }
    let index = table.get("length")?.as_u64()?;
    table.insert("length".to_owned(), (index + 1).into());
    Some(index)
}

fn add_string(thread: &mut Value, string: &str) -> Option<usize> {
    let strings = column(thread, "/stringArray")?;
    strings.push(string.into());
    Some(strings.len() - 1)
}

/// Sets the name and start time of each marker. wasmtime writes two rows per marker, for its start and its end.
fn complete_markers(thread: &mut Value, markers: &[Marker]) -> Option<()> {
    for (rows, marker) in column(thread, "/markers/startTime")?.chunks_mut(2).zip(markers) {
        rows[0] = millis(marker.start);
    }

    let mut positions = BTreeMap::new();
    for marker in markers {
        if !positions.contains_key(marker.name) {
            positions.insert(marker.name, add_string(thread, marker.name)?);
        }
    }
    for (rows, marker) in column(thread, "/markers/name")?.chunks_mut(2).zip(markers) {
        rows.fill(positions[marker.name].into());
    }
    Some(())
}
