//! A guest can't crash the daemon, block other handlers, or reach what its type isn't granted (I9, I23).

mod arena;
mod descriptors;
mod disk;
mod follow_ups;
mod generated_calls;
mod generated_loads;
mod generated_modules;
mod grants;
mod guest;
mod hostile;
mod http_messages;
mod hung_files;
mod imports;
mod large_writes;
mod loader;
mod network;

use std::ops::Range;

/// Returns the seeds in the variable `name`, written as `START..END`, or `default`.
fn seeds(name: &str, default: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var(name) else { return default };
    let (start, end) = text.split_once("..").expect("START..END");
    start.parse().unwrap()..end.parse().unwrap()
}
