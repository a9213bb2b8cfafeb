//! The variables that say which spans are exported, what they contain, and when they are sent.

use super::collector::{Collector, attributes};
use super::{ENDPOINT, export_one, project, start};

#[gate_test]
fn the_name_of_the_service_comes_from_its_variable_or_else_the_attributes() {
    for (name, list, expected) in [
        ("orders", "service.name=shop", "orders"),
        ("", "service.name = shop", "shop"),
        ("", "peer.service.name=shop", "jobq"),
    ] {
        let list = format!("{list}, owner=Ana%27s%20team%2C%20Le%C3%B3n");
        let variables = [("OTEL_SERVICE_NAME", name), ("OTEL_RESOURCE_ATTRIBUTES", &list)];
        let (export, _) = export_one(&Collector::start(), &variables);
        assert_eq!(export.resource["service.name"], expected, "{list}");
        assert_eq!(export.resource["owner"], "Ana's team, León");
        assert_eq!(export.resource["telemetry.sdk.language"], "rust");
    }
}

#[gate_test]
fn each_sampler_exports_its_share() {
    let parent = |flags: &str| format!("--traceparent=00-{}-{}-{flags}", "a".repeat(32), "b".repeat(16));
    let jobs = [("root", vec![]), ("sampled", vec![parent("01")]), ("unsampled", vec![parent("00")])];
    for (sampler, ratio, expected) in [
        ("", "0", &["root", "sampled"][..]),
        ("always_on", "", &["root", "sampled", "unsampled"]),
        ("ALWAYS_OFF", "", &[]),
        ("parentbased_always_off", "", &["sampled"]),
        ("parentbased_traceidratio", "0.0", &["sampled"]),
        ("traceidratio", "-0.5", &["root", "sampled", "unsampled"]),
    ] {
        let collector = Collector::start();
        let project = project();
        let variables = [("OTEL_TRACES_SAMPLER", sampler), ("OTEL_TRACES_SAMPLER_ARG", ratio)];
        let daemon = start(&project, &[&variables[..], &[(ENDPOINT, &collector.url)]].concat());
        let mut wanted = Vec::new();
        for (kind, options) in &jobs {
            let id = project.enqueue("echo", "1", &options.iter().map(String::as_str).collect::<Vec<_>>());
            project.await_status(&id, "completed");
            if expected.contains(kind) {
                wanted.push(id);
            }
        }
        collector.await_spans(wanted.len());
        daemon.stop();

        let spans = collector.spans();
        let mut exported: Vec<_> =
            spans.iter().map(|it| attributes(&it.attributes)["messaging.message.id"].clone()).collect();
        exported.sort();
        wanted.sort();
        assert_eq!(exported, wanted, "{sampler} {ratio}");
    }
}

#[gate_test]
fn the_limits_for_spans_override_the_general_limits_on_attributes() {
    let general = [("OTEL_ATTRIBUTE_COUNT_LIMIT", "2"), ("OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT", "3")];
    let for_spans = [("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "1"), ("OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT", "2")];
    for (variables, expected) in [(general.to_vec(), &["pro", "job"][..]), ([general, for_spans].concat(), &["jo"])] {
        let (export, _) = export_one(&Collector::start(), &variables);
        assert_eq!(attributes(&export.spans[0].attributes).into_values().collect::<Vec<_>>(), expected);
    }
}

#[gate_test]
fn a_full_batch_is_sent_before_the_delay_is_over() {
    for name in ["OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "OTEL_BSP_MAX_QUEUE_SIZE"] {
        let collector = Collector::start();
        let project = project();
        let _daemon =
            start(&project, &[(ENDPOINT, &collector.url), ("OTEL_BSP_SCHEDULE_DELAY", "2000000000"), (name, "2")]);
        for _ in 0..2 {
            project.await_status(&project.enqueue("echo", "1", &[]), "completed");
        }
        assert_eq!(collector.await_export().spans.len(), 2, "{name}");
    }
}
