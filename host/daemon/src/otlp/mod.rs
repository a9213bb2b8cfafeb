//! Exports each attempt as a span to an OpenTelemetry collector, by OTLP over HTTP.
//!
//! The `OTEL_*` variables mean what OpenTelemetry's specification says. Its Rust SDK reads many of them too, but skips
//! some, misreads others and reports nothing, so this module reads each one and overrides the SDK's value.

mod client;
mod collector;
mod error;
mod provider;
mod spans;
mod tls;
mod variables;

use std::sync::Arc;
use std::time::Duration;

use jobq_worker::AttemptTracer;
use opentelemetry::trace::TracerProvider as _;
use opentelemetry_sdk::trace::SdkTracerProvider;

use self::collector::Collector;
pub use self::error::OtlpError;
use self::spans::{JobTracer, LengthLimit};
use self::variables::Variables;

/// The time allowed for exporting the remaining spans at shutdown.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// Checks that a daemon could start with this process's `OTEL_*` variables, without contacting the collector.
pub fn check_otlp_variables() -> Result<(), OtlpError> {
    let variables = Variables::of_environment();
    let Some(collector) = Collector::read(&variables)? else { return Ok(()) };
    tls::config(&collector.url, &variables).map(drop)
}

pub(crate) struct SpanExporter {
    provider: SdkTracerProvider,
    length_limit: LengthLimit,
}

impl SpanExporter {
    /// Creates an exporter from the `OTEL_*` variables. Returns `None` if they don't ask for spans.
    pub(crate) fn of_environment() -> Result<Option<Self>, OtlpError> {
        let variables = Variables::of_environment();
        let Some(collector) = Collector::read(&variables)? else { return Ok(None) };
        let exporter = client::exporter(collector, &variables)?;
        let provider = provider::build(exporter, &variables);
        Ok(Some(Self { provider, length_limit: provider::length_limit(&variables) }))
    }

    pub(crate) fn tracer(&self) -> Arc<dyn AttemptTracer> {
        Arc::new(JobTracer { tracer: self.provider.tracer("jobq"), length_limit: self.length_limit })
    }

    /// Exports the remaining spans, and gives up after `FLUSH_TIMEOUT`.
    pub(crate) async fn stop(self) {
        let stop = move || self.provider.shutdown_with_timeout(FLUSH_TIMEOUT);
        if let Ok(Err(error)) = tokio::task::spawn_blocking(stop).await {
            tracing::warn!("the last spans were not exported: {error}");
        }
    }
}
