//! The variables that say whether spans are sent, where to, and how.

use std::net::TcpListener;

use super::collector::Collector;
use super::{ENDPOINT, export_one, project, refusal, start};

const TRACES_ENDPOINT: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";

#[test]
fn the_variables_for_traces_override_the_general_ones() {
    let general = Collector::start();
    let collector = Collector::start();
    let (export, log) = export_one(
        &collector,
        &[
            (ENDPOINT, &general.url),
            (TRACES_ENDPOINT, &format!("{}/spans/", collector.url)),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
            ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "HTTP/Protobuf"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "x-general=1"),
            ("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "x-traces=1"),
            ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip"),
            ("OTEL_EXPORTER_OTLP_TRACES_COMPRESSION", "none"),
        ],
    );
    assert_eq!(export.target, "/spans/");
    assert_eq!(["x-traces", "x-general", "content-encoding"].map(|name| export.header(name)), [Some("1"), None, None]);
    assert!(general.spans().is_empty() && !log.contains("OTEL_"), "{log}");
}

#[test]
fn an_empty_variable_is_unset() {
    let empty = [
        TRACES_ENDPOINT,
        "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL",
        "OTEL_EXPORTER_OTLP_TRACES_HEADERS",
        "OTEL_EXPORTER_OTLP_TRACES_COMPRESSION",
        "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT",
        "OTEL_EXPORTER_OTLP_CERTIFICATE",
        "OTEL_SDK_DISABLED",
        "OTEL_SERVICE_NAME",
        "OTEL_TRACES_EXPORTER",
        "OTEL_TRACES_SAMPLER",
    ];
    let mut variables = empty.map(|name| (name, "")).to_vec();
    variables.push(("OTEL_EXPORTER_OTLP_HEADERS", "Authorization = Basic%20YTpiYw==, x-list=a%2Cb+c,"));
    variables.push(("OTEL_EXPORTER_OTLP_COMPRESSION", "GZIP"));
    let (export, log) = export_one(&Collector::start(), &variables);
    let headers = ["authorization", "x-list", "content-encoding"].map(|name| export.header(name));
    assert_eq!(headers, [Some("Basic YTpiYw=="), Some("a,b+c"), Some("gzip")]);
    assert_eq!(export.resource["service.name"], "jobq");
    assert!(!log.contains("OTEL_"), "{log}");
}

#[gate_test]
fn only_the_general_endpoint_gets_the_path_of_traces() {
    for (name, suffix, expected) in [
        (ENDPOINT, "/", "/v1/traces"),
        (ENDPOINT, "/base", "/base/v1/traces"),
        (ENDPOINT, "/base/?key=1", "/base/v1/traces?key=1"),
        (TRACES_ENDPOINT, "", "/"),
    ] {
        let collector = Collector::start();
        let (export, _) = export_one(&collector, &[(name, &format!("{}{suffix}", collector.url))]);
        assert_eq!(export.target, expected, "{name} {suffix}");
    }
}

#[gate_test]
fn spans_can_be_sent_as_json() {
    let (export, _) = export_one(&Collector::start(), &[("OTEL_EXPORTER_OTLP_PROTOCOL", "http/json")]);
    assert_eq!(export.header("content-type"), Some("application/json"));
    assert_eq!(export.spans[0].name, "process echo");
}

#[test]
fn an_invalid_value_is_ignored_with_a_warning() {
    let invalid = [
        ("OTEL_SDK_DISABLED", "1"),
        ("OTEL_TRACES_EXPORTER", "zipkin"),
        ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "thrift"),
        ("OTEL_EXPORTER_OTLP_TRACES_COMPRESSION", "zstd"),
        ("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "10s"),
        ("OTEL_EXPORTER_OTLP_TIMEOUT", "-1"),
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", "only-for-https.pem"),
        ("OTEL_TRACES_SAMPLER", "jaeger_remote"),
        ("OTEL_PROPAGATORS", "tracecontext,b3"),
        ("OTEL_CONFIG_FILE", "otel.yaml"),
        ("OTEL_RESOURCE_ATTRIBUTES", "service.name=shop,team"),
        ("OTEL_BSP_MAX_QUEUE_SIZE", "0"),
        ("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "many"),
        ("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "-1"),
    ];
    let valid = [("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip")];
    let (export, log) = export_one(&Collector::start(), &[&invalid[..], &valid].concat());
    assert_eq!(export.header("content-encoding"), Some("gzip"));
    assert_eq!(export.header("content-type"), Some("application/x-protobuf"));
    assert_eq!(export.resource["service.name"], "jobq");
    for (name, _) in invalid {
        assert!(log.contains(name), "{name}: {log}");
    }
}

#[gate_test]
fn what_cannot_work_is_refused_without_quoting_credentials() {
    let collector = Collector::start();
    let address = collector.url.strip_prefix("http://").unwrap();
    for (name, value, expected) in [
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "GRPC", "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf"),
        ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "grpc", "cannot be exported over gRPC"),
        (ENDPOINT, address, "is not an HTTP or HTTPS URL"),
        (TRACES_ENDPOINT, &format!("grpc://u:hunter2@{address}"), "is not an HTTP or HTTPS URL"),
        ("OTEL_EXPORTER_OTLP_HEADERS", "Authorization: Bearer hunter2", "is not a list of HTTP headers"),
        ("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "x-key=hunter2%0A", "is not a list of HTTP headers"),
    ] {
        let error = refusal(&[(ENDPOINT, &collector.url), (name, value)]);
        assert!(error.contains(name) && error.contains(expected) && !error.contains("hunter2"), "{error}");
    }
}

#[gate_test]
fn the_export_can_be_turned_off() {
    for off in [("OTEL_SDK_DISABLED", "True"), ("OTEL_TRACES_EXPORTER", "NONE")] {
        let collector = Collector::start();
        let project = project();
        let daemon = start(&project, &[(ENDPOINT, &collector.url), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"), off]);
        project.await_status(&project.enqueue("echo", "1", &[]), "completed");
        daemon.stop();
        assert!(collector.spans().is_empty(), "{off:?}");
    }
}

#[test]
fn a_timeout_of_zero_is_no_limit() {
    let variables = [("OTEL_EXPORTER_OTLP_TIMEOUT", "0"), ("OTEL_BSP_EXPORT_TIMEOUT", "0")];
    let (export, _) = export_one(&Collector::start(), &variables);
    assert_eq!(export.spans.len(), 1);
}

/// Read as seconds, the timeout would outlast the test.
#[gate_test]
fn each_timeout_ends_an_export_that_gets_no_response() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", silent.local_addr().unwrap());
    for name in ["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "OTEL_EXPORTER_OTLP_TIMEOUT", "OTEL_BSP_EXPORT_TIMEOUT"] {
        let project = project();
        let unlimited = [("OTEL_EXPORTER_OTLP_TIMEOUT", "2000000000"), ("OTEL_BSP_EXPORT_TIMEOUT", "0")];
        let mut daemon = start(&project, &[&unlimited[..], &[(ENDPOINT, &url), (name, "500")]].concat());
        project.enqueue("echo", "1", &[]);
        let line = daemon.await_line("cannot export spans");
        assert!(line.contains("deadline has elapsed"), "{name}: {line}");
    }
}
