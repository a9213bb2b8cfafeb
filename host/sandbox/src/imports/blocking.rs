//! The functions of `wasi:io` that wait. Each runs as a [`BlockingCall`](crate::attempt::halt::BlockingCall), so that a
//! timeout names it and has a backtrace.

use wasmtime::StoreContextMut;
use wasmtime::component::{Linker, LinkerInstance, Resource, ResourceTable};
use wasmtime_wasi::WasiView as _;
use wasmtime_wasi::p2::bindings::io::poll::{Host as _, HostPollable as _};
use wasmtime_wasi::p2::bindings::io::streams::{self, Host as _, HostInputStream as _, HostOutputStream as _};
use wasmtime_wasi::p2::{DynInputStream, DynOutputStream, DynPollable, StreamResult};

use super::bounds::WASI_VERSION;
use crate::attempt::state::Host;

type Store<'a> = StoreContextMut<'a, Host>;
type Input = Resource<DynInputStream>;
type Output = Resource<DynOutputStream>;

/// Replaces the functions of `wasi:io` that wait. `linker` must allow shadowing.
pub(super) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
    add_poll(&mut linker.instance(&format!("wasi:io/poll@{WASI_VERSION}"))?)?;
    add_streams(&mut linker.instance(&format!("wasi:io/streams@{WASI_VERSION}"))?)
}

fn add_poll(poll: &mut LinkerInstance<'_, Host>) -> wasmtime::Result<()> {
    poll.func_wrap_async("poll", |mut store: Store<'_>, (pollables,): (Vec<Resource<DynPollable>>,)| {
        Box::new(async move {
            let call = store.data_mut().begin_call("wasi:io/poll#poll");
            Ok((call.run(store.data_mut().ctx().table.poll(pollables)).await??,))
        })
    })?;
    poll.func_wrap_async("[method]pollable.block", |mut store: Store<'_>, (pollable,): (Resource<DynPollable>,)| {
        Box::new(async move {
            let call = store.data_mut().begin_call("wasi:io/poll#pollable.block");
            call.run(store.data_mut().ctx().table.block(pollable)).await?
        })
    })
}

fn add_streams(streams: &mut LinkerInstance<'_, Host>) -> wasmtime::Result<()> {
    macro_rules! add {
        ($name:literal, $method:ident($($argument:ident: $type:ty),+)) => {
            streams.func_wrap_async(concat!("[method]", $name), |mut store: Store<'_>, ($($argument,)+): ($($type,)+)| {
                Box::new(async move {
                    let call = store.data_mut().begin_call(concat!("wasi:io/streams#", $name));
                    let table = store.data_mut().ctx().table;
                    let result = call.run(table.$method($($argument),+)).await?;
                    for_guest(result, table)
                })
            })
        };
    }
    add!("input-stream.blocking-read", blocking_read(stream: Input, len: u64))?;
    add!("input-stream.blocking-skip", blocking_skip(stream: Input, len: u64))?;
    add!("output-stream.blocking-flush", blocking_flush(stream: Output))?;
    add!("output-stream.blocking-splice", blocking_splice(stream: Output, source: Input, len: u64))?;
    add!("output-stream.blocking-write-and-flush", blocking_write_and_flush(stream: Output, bytes: Vec<u8>))?;
    add!("output-stream.blocking-write-zeroes-and-flush", blocking_write_zeroes_and_flush(stream: Output, len: u64))
}

/// Converts a stream's error to the one that the guest gets, or to a trap.
fn for_guest<T>(
    result: StreamResult<T>,
    table: &mut ResourceTable,
) -> wasmtime::Result<(Result<T, streams::StreamError>,)> {
    match result {
        Ok(value) => Ok((Ok(value),)),
        Err(error) => Ok((Err(table.convert_stream_error(error)?),)),
    }
}
