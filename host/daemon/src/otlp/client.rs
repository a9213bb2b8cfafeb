//! Sends the exporter's requests to the collector, and logs when that fails.

use std::error::Error;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use flate2::Compression;
use flate2::write::GzEncoder;
use hyper::HeaderMap;
use hyper::header::{CONTENT_ENCODING, HeaderValue};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::HttpConnector;
use jobq_config::credentials::redact;
use opentelemetry_http::hyper::HyperClient;
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{SpanExporter, WithExportConfig, WithHttpConfig};
use tokio::runtime::Handle;
use url::Position;

use super::collector::Collector;
use super::error::OtlpError;
use super::tls;
use super::variables::Variables;

/// Returns an exporter that sends spans to `collector`, on the current tokio runtime.
pub(super) fn exporter(collector: Collector, variables: &Variables) -> Result<SpanExporter, OtlpError> {
    let Collector { url, protocol, headers, is_gzipped, timeout } = collector;
    let connector = HttpsConnectorBuilder::new().with_tls_config(tls::config(&url, variables)?);
    let client = OnRuntime {
        client: HyperClient::new(connector.https_or_http().enable_http1().build(), timeout, None),
        runtime: Handle::current(),
        headers,
        is_gzipped,
        shown_url: redact(&url[..Position::AfterPath]),
        is_failing: AtomicBool::new(false),
    };
    let builder = SpanExporter::builder().with_http().with_http_client(client);
    let builder = builder.with_endpoint(url).with_protocol(protocol).with_timeout(timeout);
    builder.build().map_err(|error| OtlpError::Exporter(redact(&error.to_string())))
}

/// An HTTP client that spawns each request on the daemon's tokio runtime. This is needed because the OpenTelemetry SDK
/// calls the client from a thread of its own, which has no runtime.
#[derive(Debug)]
struct OnRuntime {
    client: HyperClient<HttpsConnector<HttpConnector>>,
    runtime: Handle,
    headers: HeaderMap,
    is_gzipped: bool,
    /// The collector's URL without its query, which may contain a key.
    shown_url: String,
    /// Whether the last request failed.
    is_failing: AtomicBool,
}

impl OnRuntime {
    /// Logs when the collector begins to fail, and when it works again.
    fn note(&self, sent: &Result<Response<Bytes>, HttpError>) {
        let failure = match sent {
            Ok(response) if response.status().is_success() => None,
            Ok(response) => Some(format!("it responded with {}", response.status())),
            Err(error) => Some(with_causes(&**error)),
        };
        let url = &self.shown_url;
        match (failure, self.is_failing.load(Ordering::Relaxed)) {
            (Some(failure), false) => tracing::warn!("cannot export spans to the collector at {url}: {failure}"),
            (None, true) => tracing::info!("the collector at {url} is accepting spans again"),
            _ => return,
        }
        self.is_failing.fetch_not(Ordering::Relaxed);
    }
}

#[async_trait]
impl HttpClient for OnRuntime {
    async fn send_bytes(&self, mut request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        request.headers_mut().extend(self.headers.clone());
        if self.is_gzipped {
            *request.body_mut() = gzip(request.body())?.into();
            request.headers_mut().insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        let client = self.client.clone();
        let sent = self.runtime.spawn(async move { client.send_bytes(request).await }).await?;
        self.note(&sent);
        sent
    }
}

fn gzip(bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(bytes)?;
    encoder.finish()
}

fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}
