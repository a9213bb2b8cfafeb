//! The functions that a guest can call: jobq's own interfaces, and WASI. Each WASI package that jobq changes has its
//! own module, and [`wasi3`] forwards WASI 0.3 to those.
//!
//! Everything is linked for every guest. A function that isn't granted fails when it is called.
//! [`bounds`] lists every function and what limits it.

mod blocking;
pub(crate) mod bounds;
pub(crate) mod config;
mod engine;
pub(crate) mod files;
pub(crate) mod host_memory;
pub(crate) mod http;
mod http_workaround;
mod jobq;
pub(crate) mod logging;
pub(crate) mod network;
mod open_connections;
pub(crate) mod preview1;
mod random;
pub(crate) mod sockets;
pub(crate) mod wasi3;

use wasmtime::Engine;
use wasmtime::component::{HasSelf, Linker};
use wasmtime_wasi::p2::bindings::filesystem::{preopens, types as filesystem};

use self::files::descriptor::HasFiles;
use crate::attempt::state::Host;
use crate::bindings::ReusableJobHandler;
use crate::bindings::jobq::handler::{queue, types, workflow};

/// Builds the linker for components. This takes a quarter of a millisecond, so it is done once per engine.
pub(crate) fn linker(engine: &Engine) -> wasmtime::Result<Linker<Host>> {
    let mut linker = Linker::new(engine);
    wasmtime_wasi::p2::add_to_linker_async(&mut linker)?;

    // The next definitions replace some of wasmtime-wasi's, to enforce grants and record what is denied.
    linker.allow_shadowing(true);
    preopens::add_to_linker::<_, HasFiles>(&mut linker, Host::files)?;
    filesystem::add_to_linker::<_, HasFiles>(&mut linker, |host| host.in_call("wasi:filesystem/types").files())?;
    blocking::add_to_linker(&mut linker)?;
    random::add_to_linker(&mut linker)?;
    sockets::add_to_linker(&mut linker, Host::sockets)?;
    wasmtime_wasi_http::p2::add_only_http_to_linker_async(&mut linker)?;
    http_workaround::add_to_linker(&mut linker)?;
    wasi3::add_to_linker(&mut linker)?;

    linker.allow_shadowing(false);
    config::add_to_linker(&mut linker)?;
    logging::add_to_linker(&mut linker)?;
    engine::add_to_linker(&mut linker)?;
    files::modes::add_to_linker(&mut linker)?;
    ReusableJobHandler::add_to_linker::<_, HasSelf<Host>>(&mut linker, |host| host)?;

    // These two interfaces wait for the database, so link them again to record their calls.
    linker.allow_shadowing(true);
    queue::add_to_linker::<_, HasSelf<Host>>(&mut linker, |host| host.in_call("jobq:handler/queue"))?;
    workflow::add_to_linker::<_, HasSelf<Host>>(&mut linker, |host| host.in_call("jobq:handler/workflow"))?;
    linker.allow_shadowing(false);
    Ok(linker)
}

impl types::Host for Host {}
