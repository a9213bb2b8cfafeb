//! The WASI resources that the runtime has open, and waiting for them.
//!
//! JavaScript refers to a resource by a number, and closes it explicitly. WASI traps if a resource is dropped before
//! its children, so each child here keeps its parent alive, and pollables exist only during a wait.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use rquickjs::{Ctx, Error, Result, TypedArray};
use wasip2::http::types::{FutureIncomingResponse, OutgoingBody, http_error_code};
use wasip2::io::poll::Pollable;
use wasip2::io::streams::{InputStream, OutputStream, StreamError};
use wasip2::sockets::ip_name_lookup::ResolveAddressStream;
use wasip2::sockets::tcp::TcpSocket;

use super::{http, throw};

/// An open resource. Fields are dropped in order, so a child comes before its parent.
pub(super) enum Resource {
    Input { stream: InputStream, _parent: Rc<dyn Any> },
    Output { stream: OutputStream, _socket: Rc<TcpSocket> },
    RequestBody { stream: OutputStream, body: OutgoingBody },
    Response(FutureIncomingResponse),
    Lookup(ResolveAddressStream),
    Socket(Rc<TcpSocket>),
}

thread_local! {
    static OPEN: RefCell<BTreeMap<u32, Resource>> = const { RefCell::new(BTreeMap::new()) };
    static LAST_ID: Cell<u32> = const { Cell::new(0) };
}

/// Returns the id of the resource. Ids aren't reused.
pub(super) fn open(resource: Resource) -> u32 {
    let id = LAST_ID.get() + 1;
    LAST_ID.set(id);
    OPEN.with_borrow_mut(|open| open.insert(id, resource));
    id
}

pub(super) fn take(id: u32) -> Option<Resource> {
    OPEN.with_borrow_mut(|open| open.remove(&id))
}

/// Calls `act` with a resource. It returns `None` for a resource of the wrong kind, and must not run JavaScript.
pub(super) fn with<T>(id: u32, act: impl FnOnce(&Resource) -> Option<T>) -> Result<T> {
    OPEN.with_borrow(|open| open.get(&id).and_then(act)).ok_or(Error::new_from_js("number", "open resource"))
}

pub(super) fn bytes_of<'a>(array: &'a TypedArray<'_, u8>) -> &'a [u8] {
    // SAFETY: callers pass the bytes to the host without running JavaScript, which alone could detach the buffer.
    unsafe { array.as_bytes() }.unwrap_or_default()
}

impl Resource {
    fn subscribe(&self) -> Pollable {
        match self {
            Self::Input { stream, .. } => stream.subscribe(),
            Self::Output { stream, .. } | Self::RequestBody { stream, .. } => stream.subscribe(),
            Self::Response(response) => response.subscribe(),
            Self::Lookup(addresses) => addresses.subscribe(),
            Self::Socket(socket) => socket.subscribe(),
        }
    }
}

/// Throws `closed`, the error code of a broken HTTP body, or `failed` with the host's description.
fn stream_error(ctx: &Ctx<'_>, error: StreamError) -> Error {
    let StreamError::LastOperationFailed(cause) = error else { return throw(ctx, "closed", ()) };
    match http_error_code(&cause) {
        Some(code) => http::error(ctx, &code),
        None => throw(ctx, "failed", cause.to_debug_string()),
    }
}

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use rquickjs::{Ctx, Result, TypedArray};
    use wasip2::clocks::monotonic_clock;

    use super::{Resource, bytes_of, stream_error, take, with};
    use crate::runtime;

    /// Returns the monotonic clock, in milliseconds.
    #[rquickjs::function]
    pub fn now() -> f64 {
        monotonic_clock::now() as f64 / 1e6
    }

    #[rquickjs::function]
    pub fn random_bytes(ctx: Ctx<'_>, length: u32) -> Result<TypedArray<'_, u8>> {
        TypedArray::new_copy(ctx, wasip2::random::random::get_random_bytes(length.into()))
    }

    /// Blocks until one of `ids` is ready, or for `timeout_ms`. Returns the indices of those that are ready.
    #[rquickjs::function]
    pub fn wait(ids: Vec<u32>, timeout_ms: f64) -> Result<Vec<u32>> {
        runtime::clear_report();
        let mut pollables = Vec::with_capacity(ids.len() + 1);
        for id in &ids {
            pollables.push(with(*id, |resource| Some(resource.subscribe()))?);
        }
        if timeout_ms.is_finite() {
            pollables.push(monotonic_clock::subscribe_duration((timeout_ms * 1e6).ceil() as u64));
        }
        let mut ready = wasip2::io::poll::poll(&pollables.iter().collect::<Vec<_>>());
        ready.retain(|index| (*index as usize) < ids.len());
        Ok(ready)
    }

    /// Returns the bytes that have arrived, at most `limit` and possibly none.
    #[rquickjs::function]
    pub fn read(ctx: Ctx<'_>, id: u32, limit: u32) -> Result<TypedArray<'_, u8>> {
        let read = with(id, |resource| match resource {
            Resource::Input { stream, .. } => Some(stream.read(limit.into())),
            _ => None,
        })?;
        let bytes = read.map_err(|error| stream_error(&ctx, error))?;
        // The collector counts only memory that QuickJS has allocated itself.
        TypedArray::new_copy(ctx, bytes)
    }

    /// Writes as many bytes as the stream accepts now, and returns their number.
    #[rquickjs::function]
    pub fn write(ctx: Ctx<'_>, id: u32, bytes: TypedArray<'_, u8>) -> Result<usize> {
        let bytes = bytes_of(&bytes);
        let written = with(id, |resource| {
            let (Resource::Output { stream, .. } | Resource::RequestBody { stream, .. }) = resource else {
                return None;
            };
            Some(stream.check_write().and_then(|room| {
                let part = &bytes[..room.min(bytes.len() as u64) as usize];
                if !part.is_empty() {
                    stream.write(part)?;
                }
                Ok(part.len())
            }))
        })?;
        written.map_err(|error| stream_error(&ctx, error))
    }

    /// Closes a resource, unless `id` is undefined or already closed.
    #[rquickjs::function]
    pub fn close(id: Option<u32>) {
        drop(id.and_then(take));
    }
}
