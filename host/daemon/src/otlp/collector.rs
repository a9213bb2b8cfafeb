//! Whether spans are exported, where to, and how.

use std::time::Duration;

use hyper::HeaderMap;
use hyper::header::{HeaderName, HeaderValue};
use opentelemetry_otlp::Protocol;
use url::Url;

use super::error::OtlpError;
use super::variables::{Variable, Variables};

const TRACES_ENDPOINT: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";
const BASE_ENDPOINT: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";
const DEFAULT_ENDPOINT: Variable<'_> = Variable { name: BASE_ENDPOINT, value: "http://localhost:4318" };

const DEFAULT_EXPORTER_TIMEOUT: Duration = Duration::from_secs(10);
const DEFAULT_PROCESSOR_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct Collector {
    /// Where to post spans. It has no user or password.
    pub(super) url: Url,
    pub(super) protocol: Protocol,
    pub(super) headers: HeaderMap,
    pub(super) is_gzipped: bool,
    pub(super) timeout: Duration,
}

#[derive(Clone, Copy, PartialEq)]
enum Exporter {
    Otlp,
    None,
}

impl Collector {
    /// Returns `None` if the variables don't ask for spans.
    pub(super) fn read(variables: &Variables) -> Result<Option<Self>, OtlpError> {
        let Some(endpoint) = endpoint(variables) else { return Ok(None) };
        let protocol = protocol(variables)?;
        let compression = ["OTEL_EXPORTER_OTLP_TRACES_COMPRESSION", "OTEL_EXPORTER_OTLP_COMPRESSION"];
        Ok(Some(Self {
            url: url(endpoint).ok_or(OtlpError::Endpoint(endpoint.name))?,
            protocol,
            headers: headers(variables)?,
            is_gzipped: variables.choice(&compression, &[("gzip", true), ("none", false)]).unwrap_or(false),
            timeout: timeout(variables),
        }))
    }
}

/// The specification exports by default. jobq does so only if a variable names the endpoint or the exporter.
fn endpoint(variables: &Variables) -> Option<Variable<'_>> {
    if variables.is_true("OTEL_SDK_DISABLED") {
        return None;
    }
    if let Some(file) = variables.get(&["OTEL_CONFIG_FILE", "OTEL_EXPERIMENTAL_CONFIG_FILE"]) {
        file.warn("the settings in variables, because jobq doesn't read this file");
    }

    let exporters = variables.choices("OTEL_TRACES_EXPORTER", &[("otlp", Exporter::Otlp), ("none", Exporter::None)]);
    let named = variables.get(&[TRACES_ENDPOINT, BASE_ENDPOINT]);
    if exporters.contains(&Exporter::None) {
        None
    } else if exporters.contains(&Exporter::Otlp) {
        named.or(Some(DEFAULT_ENDPOINT))
    } else {
        named
    }
}

fn protocol(variables: &Variables) -> Result<Protocol, OtlpError> {
    let protocols =
        [("http/protobuf", Some(Protocol::HttpBinary)), ("http/json", Some(Protocol::HttpJson)), ("grpc", None)];
    for name in ["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL"] {
        if let Some(chosen) = variables.choice(&[name], &protocols) {
            return chosen.ok_or(OtlpError::Grpc(name));
        }
    }
    Ok(Protocol::HttpBinary)
}

/// Returns `None` if the endpoint isn't an HTTP or HTTPS URL.
fn url(endpoint: Variable<'_>) -> Option<Url> {
    let mut url = Url::parse(endpoint.value).ok()?;
    if !matches!(url.scheme(), "http" | "https") {
        return None;
    }
    if endpoint.name == BASE_ENDPOINT {
        url.path_segments_mut().ok()?.pop_if_empty().extend(["v1", "traces"]);
    }
    if !url.username().is_empty() || url.password().is_some() {
        let name = endpoint.name;
        tracing::warn!("ignoring the user and password in {name}: credentials go in OTEL_EXPORTER_OTLP_HEADERS");
        url.set_password(None).ok()?;
        url.set_username("").ok()?;
    }
    Some(url)
}

fn headers(variables: &Variables) -> Result<HeaderMap, OtlpError> {
    let mut headers = HeaderMap::new();
    let Some(list) = variables.get(&["OTEL_EXPORTER_OTLP_TRACES_HEADERS", "OTEL_EXPORTER_OTLP_HEADERS"]) else {
        return Ok(headers);
    };
    let invalid = || OtlpError::Headers(list.name);
    for (name, value) in list.pairs().ok_or_else(invalid)? {
        let name = HeaderName::try_from(name).map_err(|_| invalid())?;
        let mut value = HeaderValue::try_from(value).map_err(|_| invalid())?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    Ok(headers)
}

/// The exporter and the batch processor each limit the time of an export.
fn timeout(variables: &Variables) -> Duration {
    let exporter = variables.timeout(&["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "OTEL_EXPORTER_OTLP_TIMEOUT"]);
    let processor = variables.timeout(&["OTEL_BSP_EXPORT_TIMEOUT"]);
    exporter.unwrap_or(DEFAULT_EXPORTER_TIMEOUT).min(processor.unwrap_or(DEFAULT_PROCESSOR_TIMEOUT))
}

#[cfg(test)]
mod tests {
    use super::*;

    // The end-to-end tests cover the rest. They can't listen on the default port.
    #[test]
    fn the_default_endpoint_applies_only_if_the_exporter_is_named() {
        let url = |name: &str, value: &str| {
            let variables = Variables::new([(name.to_owned(), value.to_owned())]);
            Collector::read(&variables).unwrap().map(|collector| collector.url.to_string())
        };
        assert_eq!(url("OTEL_TRACES_EXPORTER", "otlp").unwrap(), "http://localhost:4318/v1/traces");
        assert_eq!(url("OTEL_TRACES_EXPORTER", "console"), None);
        assert_eq!(url("OTEL_SERVICE_NAME", "shop"), None);
        assert_eq!(url("OTEL_EXPORTER_OTLP_ENDPOINT", ""), None);
    }
}
