//! A request through `wasi:http`, which unlike the host's `send` neither follows redirects nor decodes bodies.

use std::time::Instant;

use super::error::ErrorKind;
use super::redirect;
use super::request::Outgoing;
use super::response::Response;
use super::upload::Upload;
use crate::context::Context;
use crate::host::Body;

/// Sends a request and follows its redirects. Returns the head of the last response, and its unread body.
pub(super) async fn exchange(
    mut request: Outgoing,
    mut upload: Option<Upload<'_>>,
    ctx: &Context,
) -> Result<(Response, Body), ErrorKind> {
    let started = Instant::now();
    for _ in 0..=request.max_redirects {
        let upload = upload.take().or_else(|| request.body.as_deref().map(Upload::of_bytes));
        let (head, body) = ctx.host().exchange(&request, upload, started, ctx.job_type()).await?;
        if request.max_redirects > 0
            && let Some(location) = redirect::location(&head)
        {
            redirect::follow(&mut request, head.status(), location)?;
        } else {
            check_encoding(&request, &head)?;
            return Ok((head, body));
        }
    }
    Err(ErrorKind::Broken(format!("more than {} redirects", request.max_redirects)))
}

/// Refuses a compressed body that the handler didn't ask for. Some servers, including S3, ignore `Accept-Encoding`.
fn check_encoding(request: &Outgoing, head: &Response) -> Result<(), ErrorKind> {
    let is_compression = |name: &str| {
        ["gzip", "x-gzip", "br", "deflate", "zstd"].iter().any(|other| other.eq_ignore_ascii_case(name.trim()))
    };
    let expects_content = head.is_success() && request.method != "HEAD" && !request.has_header("accept-encoding");
    match head.header("content-encoding") {
        Some(encoding) if expects_content && encoding.split(',').any(is_compression) => {
            Err(ErrorKind::Invalid(format!(
                "the response is compressed with {encoding}; set the header `Accept-Encoding` and decode it yourself"
            )))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use crate::http::{ErrorKind, Response, get};
    use crate::testing::Fake;

    fn redirect() -> Response {
        Response::new(302).with_header("location", "/next")
    }

    #[test]
    fn redirects_are_followed_up_to_the_limit() {
        let stream = |max_redirects| {
            let fake = Fake::new().http(redirect()).http(redirect()).http(Response::new(200));
            let response = get("https://example.com").max_redirects(max_redirects).stream(&fake.context());
            response.map(|response| (response.status(), response.url().to_owned())).map_err(|error| error.to_string())
        };
        assert_eq!(stream(2), Ok((200, "https://example.com/next".into())));
        assert_eq!(stream(1), Err("GET https://example.com: invalid response: more than 1 redirects".into()));
        assert_eq!(stream(0), Ok((302, "https://example.com/".into())));
    }

    #[test]
    fn an_encoding_that_was_not_requested_is_an_error() {
        let gzip = Response::new(200).with_header("content-encoding", "gzip");
        let ctx = Fake::new().http(gzip.clone()).http(gzip).context();
        let error = get("https://example.com").stream(&ctx).unwrap_err();
        assert!(matches!(error.kind(), ErrorKind::Invalid(why) if why.contains("Accept-Encoding")));
        assert!(get("https://example.com").header("Accept-Encoding", "gzip").stream(&ctx).is_ok());
    }
}
