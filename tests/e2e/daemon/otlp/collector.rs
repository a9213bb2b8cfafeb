//! A collector on loopback, which decodes what it receives with OpenTelemetry's own message types.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use flate2::read::GzDecoder;
use jobq_harness::eventually;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::trace::v1::Span;
use prost::Message;
use tokio_rustls::rustls::{ServerConfig, ServerConnection, StreamOwned};

pub(super) struct Collector {
    pub(super) url: String,
    exports: Arc<Mutex<Vec<Export>>>,
}

/// One request to a collector.
#[derive(Clone, Debug)]
pub(super) struct Export {
    /// The path and the query.
    pub(super) target: String,
    headers: BTreeMap<String, String>,
    pub(super) resource: BTreeMap<String, String>,
    pub(super) spans: Vec<Span>,
}

impl Export {
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }
}

impl Collector {
    pub(super) fn start() -> Self {
        Self::accepting("http", |stream| stream)
    }

    pub(super) fn with_tls(config: ServerConfig) -> Self {
        let config = Arc::new(config);
        Self::accepting("https", move |stream| StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), stream))
    }

    fn accepting<S: Read + Write>(scheme: &str, wrap: impl Fn(TcpStream) -> S + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("{scheme}://{}", listener.local_addr().unwrap());
        let collector = Self { url, exports: Arc::default() };
        let exports = collector.exports.clone();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map_while(Result::ok).map(wrap) {
                let Ok(export) = read_export(&mut stream) else { continue };
                exports.lock().unwrap().push(export);
                _ = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            }
        });
        collector
    }

    pub(super) fn await_export(&self) -> Export {
        eventually("an export", || self.exports.lock().unwrap().first().cloned())
    }

    pub(super) fn spans(&self) -> Vec<Span> {
        self.exports.lock().unwrap().iter().flat_map(|export| export.spans.clone()).collect()
    }

    pub(super) fn await_spans(&self, count: usize) -> Vec<Span> {
        eventually(&format!("{count} spans"), || Some(self.spans()).filter(|spans| spans.len() >= count))
    }
}

fn read_export(stream: impl Read) -> io::Result<Export> {
    let mut reader = BufReader::new(stream);
    let mut lines = reader.by_ref().lines();
    let first = lines.next().ok_or(io::ErrorKind::UnexpectedEof)??;
    let target = first.strip_prefix("POST ").unwrap().strip_suffix(" HTTP/1.1").unwrap().to_owned();
    let mut headers = BTreeMap::new();
    for line in lines {
        let line = line?;
        let Some((name, value)) = line.split_once(':') else { break };
        headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
    }

    let mut sent = reader.take(headers["content-length"].parse().unwrap());
    let mut body = Vec::new();
    if headers.get("content-encoding").is_some_and(|encoding| encoding == "gzip") {
        GzDecoder::new(sent).read_to_end(&mut body)?;
    } else {
        sent.read_to_end(&mut body)?;
    }
    let mut request = match headers["content-type"].as_str() {
        "application/x-protobuf" => ExportTraceServiceRequest::decode(body.as_slice())?,
        "application/json" => serde_json::from_slice(&body)?,
        other => panic!("{other}"),
    };
    let message = request.resource_spans.remove(0);
    let resource = attributes(&message.resource.unwrap().attributes);
    let spans = message.scope_spans.into_iter().flat_map(|scope| scope.spans).collect();
    Ok(Export { target, headers, resource, spans })
}

pub(super) fn attributes(list: &[KeyValue]) -> BTreeMap<String, String> {
    let text = |attribute: &KeyValue| match attribute.value.clone().unwrap().value.unwrap() {
        Value::StringValue(text) => text,
        Value::IntValue(number) => number.to_string(),
        other => panic!("{other:?}"),
    };
    list.iter().map(|attribute| (attribute.key.clone(), text(attribute))).collect()
}
