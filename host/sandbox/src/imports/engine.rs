//! `jobq:engine`: what the engine of a script imports besides the handler contract.

use std::net::SocketAddr;
use std::time::Instant;

use wasmtime::component::{HasSelf, Linker};

use crate::attempt::state::Host;
use crate::attempt::trace::Sample;
use crate::script::bindings::MAX_FRAMES;
use crate::script::bindings::jobq::engine::{certificates, scratch, source, trace};

pub(super) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
    certificates::add_to_linker::<_, HasSelf<Host>>(linker, |host| host)?;
    scratch::add_to_linker::<_, HasSelf<Host>>(linker, |host| host)?;
    source::add_to_linker::<_, HasSelf<Host>>(linker, |host| host)?;
    trace::add_to_linker::<_, HasSelf<Host>>(linker, |host| host)
}

impl certificates::Host for Host {
    fn peer(&mut self, local_port: u16, remote_address: String, remote_port: u16) -> Option<Vec<u8>> {
        let remote = SocketAddr::new(remote_address.parse().ok()?, remote_port);
        self.sockets().peer_certificate(local_port, remote)
    }
}

impl scratch::Host for Host {
    fn contains(&mut self, path: String) -> bool {
        self.files.builtin.is_in_private_tmp(&path, &self.dirs)
    }
}

impl source::Host for Host {
    fn size(&mut self) -> u32 {
        self.script_source.size()
    }

    fn read(&mut self, offset: u32, length: u32) -> Vec<u8> {
        self.script_source.read(offset, length)
    }
}

impl trace::Host for Host {
    fn report(&mut self, frames: String) {
        let (frames, _) = self.attempt.output.secrets().redact_truncated(frames, MAX_FRAMES);
        self.attempt.sample = Some(Sample { frames, taken_at: Instant::now() });
    }
}
