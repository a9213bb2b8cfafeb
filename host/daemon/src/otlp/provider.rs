//! Which spans are recorded, whose they are said to be, and how they are batched.

use std::time::Duration;

use opentelemetry::KeyValue;
use opentelemetry_otlp::SpanExporter;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::resource::TelemetryResourceDetector;
use opentelemetry_sdk::trace::{BatchConfig, BatchConfigBuilder, BatchSpanProcessor, Sampler, SdkTracerProvider};

use super::spans::LengthLimit;
use super::variables::Variables;

const DEFAULT_ATTRIBUTE_COUNT: u32 = 128;
const DEFAULT_QUEUE_SIZE: usize = 2048;
const DEFAULT_BATCH_SIZE: usize = 512;
const DEFAULT_DELAY: Duration = Duration::from_secs(5);

/// The SDK allocates its whole queue at once, and the process would abort if that failed.
const MAX_QUEUE_SIZE: usize = 1 << 20;

/// With no delay, the SDK's thread would spin.
const MIN_DELAY: Duration = Duration::from_millis(1);

pub(super) fn build(exporter: SpanExporter, variables: &Variables) -> SdkTracerProvider {
    // A job stores a `traceparent` and nothing else, so this only warns about other propagators. jobq has no baggage.
    variables.choices("OTEL_PROPAGATORS", &[("tracecontext", ()), ("baggage", ())]);

    let count = variables.number(&["OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "OTEL_ATTRIBUTE_COUNT_LIMIT"], 0..=u32::MAX);
    SdkTracerProvider::builder()
        .with_resource(resource(variables))
        .with_sampler(sampler(variables))
        .with_max_attributes_per_span(count.unwrap_or(DEFAULT_ATTRIBUTE_COUNT))
        .with_span_processor(BatchSpanProcessor::builder(exporter).with_batch_config(batching(variables)).build())
        .build()
}

pub(super) fn length_limit(variables: &Variables) -> LengthLimit {
    let names = ["OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT", "OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT"];
    LengthLimit(variables.number(&names, 0..=usize::MAX).unwrap_or(usize::MAX))
}

/// A later attribute replaces an earlier one.
fn resource(variables: &Variables) -> Resource {
    let mut resource =
        Resource::builder_empty().with_detector(Box::new(TelemetryResourceDetector)).with_service_name("jobq");
    if let Some(list) = variables.get(&["OTEL_RESOURCE_ATTRIBUTES"]) {
        match list.pairs() {
            Some(pairs) => {
                resource = resource.with_attributes(pairs.into_iter().map(|(key, value)| KeyValue::new(key, value)));
            }
            None => list.warn("a list such as `team=shop,region=eu`, with `%2C` for a comma in a value"),
        }
    }
    if let Some(name) = variables.get(&["OTEL_SERVICE_NAME"]) {
        resource = resource.with_service_name(name.value.to_owned());
    }
    resource.build()
}

/// Decides whether to record a span.
#[derive(Clone, Copy)]
enum Sampling {
    Always,
    Never,
    Ratio,
}

fn sampler(variables: &Variables) -> Sampler {
    let samplers = [
        ("always_on", (Sampling::Always, false)),
        ("always_off", (Sampling::Never, false)),
        ("traceidratio", (Sampling::Ratio, false)),
        ("parentbased_always_on", (Sampling::Always, true)),
        ("parentbased_always_off", (Sampling::Never, true)),
        ("parentbased_traceidratio", (Sampling::Ratio, true)),
    ];
    let chosen = variables.choice(&["OTEL_TRACES_SAMPLER"], &samplers);
    let (sampling, is_parent_based) = chosen.unwrap_or((Sampling::Always, true));
    let sampler = match sampling {
        Sampling::Always => Sampler::AlwaysOn,
        Sampling::Never => Sampler::AlwaysOff,
        Sampling::Ratio => {
            Sampler::TraceIdRatioBased(variables.number(&["OTEL_TRACES_SAMPLER_ARG"], 0.0..=1.0).unwrap_or(1.0))
        }
    };
    if is_parent_based { Sampler::ParentBased(Box::new(sampler)) } else { sampler }
}

fn batching(variables: &Variables) -> BatchConfig {
    let queue_size = variables.number(&["OTEL_BSP_MAX_QUEUE_SIZE"], 1..=MAX_QUEUE_SIZE);
    let batch_size = variables.number(&["OTEL_BSP_MAX_EXPORT_BATCH_SIZE"], 1..=MAX_QUEUE_SIZE);
    let delay = variables.duration(&["OTEL_BSP_SCHEDULE_DELAY"]);
    BatchConfigBuilder::default()
        .with_max_queue_size(queue_size.unwrap_or(DEFAULT_QUEUE_SIZE))
        .with_max_export_batch_size(batch_size.unwrap_or(DEFAULT_BATCH_SIZE))
        .with_scheduled_delay(delay.unwrap_or(DEFAULT_DELAY).max(MIN_DELAY))
        .build()
}
