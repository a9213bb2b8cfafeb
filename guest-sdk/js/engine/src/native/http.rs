//! Outgoing requests over `wasi:http`.

use rquickjs::{Ctx, Error};
use wasip2::http::types::{ErrorCode, Fields, Method, OutgoingRequest, Scheme};

use super::throw;

#[rquickjs::module(rename_types = "camelCase")]
pub(super) mod functions {
    use std::rc::Rc;

    use rquickjs::convert::List;
    use rquickjs::{Ctx, Result};
    use wasip2::http::outgoing_handler;
    use wasip2::http::types::{ErrorCode, OutgoingBody};

    use super::{Head, error};
    use crate::native::io::{self, Resource};

    /// Starts a request. Returns the id of its pending response, and that of its body if it has one.
    #[rquickjs::function]
    pub fn send(
        ctx: Ctx<'_>,
        method: String,
        url: List<(bool, String, String)>,
        headers: Vec<List<(String, String)>>,
        has_body: bool,
    ) -> Result<List<(u32, Option<u32>)>> {
        let List((is_https, authority, path)) = url;
        let headers = headers.into_iter().map(|List(header)| header).collect();
        let head = Head { method, is_https, authority, path, headers };
        let request = head.into_request().ok_or_else(|| super::throw(&ctx, "invalid", ()))?;
        let body = if has_body { request.body().ok() } else { None };
        let response = outgoing_handler::handle(request, None).map_err(|code| error(&ctx, &code))?;
        let body = body.map(|body| {
            let stream = body.write().expect("the stream is taken once");
            io::open(Resource::RequestBody { stream, body })
        });
        Ok(List((io::open(Resource::Response(response)), body)))
    }

    /// Marks a request body as complete, and closes it.
    #[rquickjs::function]
    pub fn finish_body(ctx: Ctx<'_>, id: u32) -> Result<()> {
        let Some(Resource::RequestBody { stream, body }) = io::take(id) else { return Ok(()) };
        drop(stream);
        OutgoingBody::finish(body, None).map_err(|code| error(&ctx, &code))
    }

    /// Returns the status, the headers and the id of the body of a response that is ready.
    #[rquickjs::function]
    pub fn receive(ctx: Ctx<'_>, id: u32) -> Result<List<(u16, Vec<List<(String, String)>>, u32)>> {
        let response = io::with(id, |resource| match resource {
            Resource::Response(pending) => pending.get()?.ok(),
            _ => None,
        })?;
        let response = response.map_err(|code: ErrorCode| error(&ctx, &code))?;
        let latin1 = |bytes: Vec<u8>| bytes.into_iter().map(char::from).collect();
        let fields = response.headers().entries();
        let headers = fields.into_iter().map(|(name, value)| List((name, latin1(value)))).collect();
        let body = response.consume().expect("the body is taken once");
        let stream = body.stream().expect("the stream is taken once");
        Ok(List((response.status(), headers, io::open(Resource::Input { stream, _parent: Rc::new(body) }))))
    }
}

/// A request without its body. The values of its headers are Latin-1.
struct Head {
    method: String,
    is_https: bool,
    authority: String,
    path: String,
    headers: Vec<(String, String)>,
}

impl Head {
    /// Returns `None` if a part is too long or has an invalid character.
    fn into_request(self) -> Option<OutgoingRequest> {
        let mut fields = Vec::with_capacity(self.headers.len());
        for (name, value) in self.headers {
            let bytes: Option<Vec<u8>> = value.chars().map(|character| character.try_into().ok()).collect();
            fields.push((name, bytes?));
        }
        let request = OutgoingRequest::new(Fields::from_list(&fields).ok()?);
        request.set_method(&Method::Other(self.method)).ok()?;
        request.set_scheme(Some(if self.is_https { &Scheme::Https } else { &Scheme::Http })).ok()?;
        request.set_authority(Some(&self.authority)).ok()?;
        request.set_path_with_query(Some(&self.path)).ok()?;
        Some(request)
    }
}

/// Throws an error whose tag is the name of the variant, such as `HttpRequestDenied`.
pub(super) fn error(ctx: &Ctx<'_>, code: &ErrorCode) -> Error {
    let text = format!("{code:?}");
    let name = text.trim_start_matches("ErrorCode::").split('(').next().unwrap_or_default();
    throw(ctx, name, ())
}
