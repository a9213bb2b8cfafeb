//! An HTTP handler that knows nothing of jobq. The request's body says how to respond.

use std::collections::BTreeMap;

use wasip2::http::types::{ErrorCode, Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam};

use self::wasi::config::store;
use self::wasi::logging::logging::{Level, log};

wit_bindgen::generate!({
    inline: "
        package test:server;
        package wasi:config@0.2.0-rc.1 {
            interface store {
                variant error { upstream(string), io(string) }
                get: func(key: string) -> result<option<string>, error>;
                get-all: func() -> result<list<tuple<string, string>>, error>;
            }
        }
        package wasi:logging@0.1.0-draft {
            interface logging {
                enum level { trace, debug, info, warn, error, critical }
                log: func(level: level, context: string, message: string);
            }
        }
        world imports {
            import wasi:config/store@0.2.0-rc.1;
            import wasi:logging/logging@0.1.0-draft;
        }",
    generate_all,
});

wasip2::http::proxy::export!(Server);

struct Server;

#[derive(Default, serde::Deserialize)]
#[serde(default)]
struct Payload {
    status: Option<u16>,
    headers: BTreeMap<String, String>,
    /// The body, repeated `times`. By default the body describes the request and the configuration.
    body: Option<String>,
    times: Option<usize>,
    /// How to misbehave.
    then: String,
}

impl wasip2::exports::http::incoming_handler::Guest for Server {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let text = read(&request);
        let payload: Payload = serde_json::from_str(&text).expect("a payload");
        log(Level::Critical, "server", "handling");
        match payload.then.as_str() {
            "no response" => return,
            "error" => return ResponseOutparam::set(out, Err(ErrorCode::InternalError(Some("no database".into())))),
            _ => {}
        }
        let headers = Vec::from_iter(payload.headers.into_iter().map(|(name, value)| (name, value.into_bytes())));
        let response = OutgoingResponse::new(Fields::from_list(&headers).expect("valid headers"));
        response.set_status_code(payload.status.unwrap_or(200)).expect("a valid status");
        let body = response.body().expect("the body");
        ResponseOutparam::set(out, Ok(response));
        let stream = body.write().expect("the stream");
        let content = payload.body.unwrap_or_else(|| describe(&request, &text));
        for chunk in content.repeat(payload.times.unwrap_or(1)).as_bytes().chunks(4096) {
            stream.blocking_write_and_flush(chunk).expect("the host reads the body");
        }
        drop(stream);
        match payload.then.as_str() {
            "drop" => drop(body),
            "leak" => std::mem::forget(body),
            _ => drop(OutgoingBody::finish(body, None)),
        }
        assert_ne!(payload.then, "panic");
    }
}

fn read(request: &IncomingRequest) -> String {
    let body = request.consume().expect("the body");
    let stream = body.stream().expect("the stream");
    let mut bytes = Vec::new();
    while let Ok(chunk) = stream.blocking_read(1 << 16) {
        bytes.extend(chunk);
    }
    String::from_utf8(bytes).expect("text")
}

fn describe(request: &IncomingRequest, body: &str) -> String {
    let text = |(name, value)| (name, String::from_utf8(value).expect("text"));
    let description = serde_json::json!({
        "method": format!("{:?}", request.method()),
        "path": request.path_with_query(),
        "headers": BTreeMap::from_iter(request.headers().entries().into_iter().map(text)),
        "body": body,
        "greeting": store::get("GREETING").expect("no error"),
        "config": BTreeMap::from_iter(store::get_all().expect("no error")),
    });
    description.to_string()
}
