//! The `OTEL_*` variables that keep a daemon from starting.

use std::io;

use thiserror::Error;

/// Why spans cannot be exported as the `OTEL_*` variables ask. No message quotes a value, because it may contain
/// credentials.
#[derive(Debug, Error)]
pub enum OtlpError {
    /// The variable asks for gRPC. Only OTLP over HTTP is supported.
    #[error(
        "spans cannot be exported over gRPC, as {0} asks\n\
         hint: set OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf, and use the collector's HTTP port, usually 4318"
    )]
    Grpc(&'static str),
    /// The variable isn't the URL of a collector.
    #[error("{0} is not an HTTP or HTTPS URL\nhint: write it like http://collector:4318")]
    Endpoint(&'static str),
    /// The variable isn't a list of headers.
    #[error(
        "{0} is not a list of HTTP headers\n\
         hint: write it like `authorization=Bearer%20TOKEN,x-team=shop`, with `%2C` for a comma in a value"
    )]
    Headers(&'static str),
    /// The file of a certificate or a key can't be used.
    #[error(
        "the file in {variable} cannot be used: {reason}\nhint: give the path of a file with {expected} in PEM format"
    )]
    File {
        /// The variable that names the file.
        variable: &'static str,
        /// What is wrong with the file.
        reason: String,
        /// What the file should contain.
        expected: &'static str,
    },
    /// A client certificate lacks its key, or the reverse.
    #[error("{given} is set, but {missing} isn't\nhint: set both, or neither")]
    Incomplete {
        /// The variable that is set.
        given: &'static str,
        /// The variable that has to be set with it.
        missing: &'static str,
    },
    /// The collector uses HTTPS, and the system has no certificate authorities.
    #[error(
        "the OpenTelemetry collector's certificate cannot be verified: {0}\n\
         hint: install the system's certificate authorities, or name yours in OTEL_EXPORTER_OTLP_CERTIFICATE"
    )]
    Roots(io::Error),
    /// A library has refused settings that passed jobq's checks.
    #[error(
        "cannot create the exporter of spans: {0}\nhint: correct the OTEL_* variables, or set OTEL_SDK_DISABLED=true"
    )]
    Exporter(String),
}
