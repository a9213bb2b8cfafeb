//! The span of an attempt. Its name and attributes follow OpenTelemetry's semantic conventions for messaging.

use jobq_queue::{Claimed, TraceParent};
use jobq_worker::{AttemptEnd, AttemptSpan, AttemptTracer};
use opentelemetry::trace::{
    Span as _, SpanBuilder, SpanContext, SpanId, SpanKind, Status, TraceContextExt, TraceFlags, TraceId, TraceState,
    Tracer as _,
};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::trace::{SdkTracer, Span};

pub(super) struct JobTracer {
    pub(super) tracer: SdkTracer,
    pub(super) length_limit: LengthLimit,
}

/// The most characters in the value of a span's attribute. OpenTelemetry's Rust SDK has no such limit.
#[derive(Clone, Copy)]
pub(super) struct LengthLimit(pub(super) usize);

impl LengthLimit {
    fn attribute(self, key: &'static str, value: &str) -> KeyValue {
        KeyValue::new(key, value.chars().take(self.0).collect::<String>())
    }
}

impl AttemptTracer for JobTracer {
    fn start(&self, job: &Claimed) -> Box<dyn AttemptSpan> {
        let limit = self.length_limit;
        let attributes = vec![
            limit.attribute("messaging.system", "jobq"),
            limit.attribute("messaging.operation.type", "process"),
            limit.attribute("messaging.destination.name", job.job_type.as_str()),
            limit.attribute("messaging.message.id", &job.id.to_string()),
            KeyValue::new("jobq.attempt", i64::from(job.attempt)),
        ];
        let span = SpanBuilder::from_name(format!("process {}", job.job_type))
            .with_kind(SpanKind::Consumer)
            .with_attributes(attributes);
        let parent = job.trace_parent.as_ref().and_then(span_context);
        let context = parent.map_or_else(Context::new, |parent| Context::new().with_remote_span_context(parent));
        Box::new(JobSpan { span: self.tracer.build_with_context(span, &context), length_limit: limit })
    }
}

fn span_context(parent: &TraceParent) -> Option<SpanContext> {
    let mut parts = parent.as_str().split('-').skip(1);
    let trace = TraceId::from_hex(parts.next()?).ok()?;
    let span = SpanId::from_hex(parts.next()?).ok()?;
    let flags = TraceFlags::new(u8::from_str_radix(parts.next()?, 16).ok()?);
    Some(SpanContext::new(trace, span, flags, true, TraceState::default()))
}

struct JobSpan {
    span: Span,
    length_limit: LengthLimit,
}

impl AttemptSpan for JobSpan {
    fn trace_parent(&self) -> Option<TraceParent> {
        let context = self.span.span_context();
        let flags = context.trace_flags().to_u8();
        TraceParent::parse(&format!("00-{}-{}-{flags:02x}", context.trace_id(), context.span_id())).ok()
    }

    fn end(mut self: Box<Self>, end: &AttemptEnd) {
        self.span.set_attribute(self.length_limit.attribute("jobq.outcome", end.outcome().as_str()));
        if let AttemptEnd::Fail(failure) = end {
            self.span.set_attribute(self.length_limit.attribute("error.type", failure.outcome.as_str()));
            self.span.set_status(Status::error(failure.error.clone()));
        }
        self.span.end();
    }
}
