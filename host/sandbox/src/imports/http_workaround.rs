//! Replacements for two functions of `wasi:http` that have bugs in wasmtime-wasi-http 48, or return errors late.

use wasmtime::StoreContextMut;
use wasmtime::component::{Linker, Resource};
use wasmtime_wasi_http::p2::bindings::http::outgoing_handler::Host as _;
use wasmtime_wasi_http::p2::bindings::http::types::ErrorCode;
use wasmtime_wasi_http::p2::types::{HostFutureIncomingResponse, HostOutgoingRequest};
use wasmtime_wasi_http::{Error, RequestOptions, WasiHttpView};

use super::host_memory::request_line;
use super::http::{Failure, fields};
use crate::attempt::state::Host;

/// The maximum combined length of a request's method, authority and path, in bytes.
const MAX_REQUEST_LINE: usize = 128 << 10;

type Sent = Result<Resource<HostFutureIncomingResponse>, ErrorCode>;

/// Links them over the originals; `linker` must allow shadowing.
pub(super) fn add_to_linker(linker: &mut Linker<Host>) -> wasmtime::Result<()> {
    linker.instance("wasi:http/outgoing-handler@0.2.12")?.func_wrap("handle", handle)?;
    linker.instance("wasi:http/types@0.2.12")?.func_wrap("http-error-code", error_code)
}

/// The original never removes the options from the table of handles, so a guest that sets timeouts runs out of handles.
/// It returns a denial only with the response. A guest that sends a body first would see no more than a closed stream.
fn handle(
    mut store: StoreContextMut<'_, Host>,
    (request, options): (Resource<HostOutgoingRequest>, Option<Resource<RequestOptions>>),
) -> wasmtime::Result<(Sent,)> {
    let mut http = store.data_mut().http();
    let options_handle = options.as_ref().map(Resource::rep);
    // A request in flight is counted at a fixed size.
    let sent = if request_line(http.table.get(&request)?) > MAX_REQUEST_LINE {
        http.table.delete(request)?;
        Err(ErrorCode::HttpRequestUriTooLong.into())
    } else {
        http.handle(request, options)
    };
    if let Some(handle) = options_handle {
        http.table.delete(Resource::<RequestOptions>::new_own(handle))?;
    }

    let refused = store.data_mut().http.take_refused();
    let response = match sent {
        Ok(response) => response,
        Err(error) => return Ok((Err(error.downcast()?),)),
    };
    if let Some(error) = refused {
        store.data_mut().http().table.delete(response)?;
        return Ok((Err(code(error.failure)),));
    }
    Ok((Ok(response),))
}

/// The code for a request that is refused before it is sent.
fn code(failure: Failure) -> ErrorCode {
    match failure {
        Failure::Denied => ErrorCode::HttpRequestDenied,
        Failure::TooManyOpen => ErrorCode::ConnectionLimitReached,
        Failure::Method => ErrorCode::HttpRequestMethodInvalid,
        Failure::RequestFieldsTooLarge => ErrorCode::HttpRequestHeaderSectionSize(Some(fields::MAX_BYTES as u32)),
        _ => ErrorCode::HttpRequestUriInvalid,
    }
}

/// The original looks for a type that response bodies never fail with, so it never returns a code.
fn error_code(
    mut store: StoreContextMut<'_, Host>,
    (error,): (Resource<wasmtime::Error>,),
) -> wasmtime::Result<(Option<ErrorCode>,)> {
    let error = store.data_mut().http().table.get(&error)?;
    let of_body = error.downcast_ref::<Error>().map(|error| match error {
        Error::HttpResponseBodySize(size) => ErrorCode::HttpResponseBodySize(*size),
        Error::HttpResponseHeaderSectionSize(size) => ErrorCode::HttpResponseHeaderSectionSize(*size),
        Error::HttpResponseIncomplete => ErrorCode::HttpResponseIncomplete,
        Error::ConnectionReadTimeout => ErrorCode::ConnectionReadTimeout,
        Error::ConnectionTerminated => ErrorCode::ConnectionTerminated,
        _ => ErrorCode::HttpProtocolError,
    });
    Ok((of_body.or_else(|| error.downcast_ref().cloned()),))
}
