//! `jobq:engine/trace`: the engine of a script reports where the script is.

use wasmtime::component::{HasSelf, Linker};

use crate::attempt::state::Host;
use crate::script::bindings::MAX_FRAMES;
use crate::script::bindings::jobq::engine::trace;

pub(super) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
    trace::add_to_linker::<_, HasSelf<Host>>(linker, |host| host)
}

impl trace::Host for Host {
    fn report(&mut self, frames: String) {
        (self.script_frames, _) = self.output.secrets().redact_truncated(frames, MAX_FRAMES);
    }
}
