//! TLS: which certificates are refused, and HTTP/2.

use std::convert::Infallible;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use http_body_util::{BodyExt, Full};
use hyper::service::service_fn;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use wasmtime_wasi_http::io::TokioIo;

use super::http::requesting;
use super::http_send::{response, responses, sending};
use super::server::{Server, ok, request_of, until_closed};

pub(super) type Issuer = CertifiedIssuer<'static, KeyPair>;

/// The certificate authority that the tests' sandbox trusts.
pub(super) static AUTHORITY: LazyLock<Issuer> = LazyLock::new(|| issuer("an authority"));

pub(super) fn authority() -> Vec<u8> {
    AUTHORITY.der().to_vec()
}

pub(super) fn issuer(name: &str) -> Issuer {
    let mut params = CertificateParams::new(Vec::new()).expect("names");
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("an authority")
}

/// Accepts TLS with a certificate for `name`, issued by `issuer`.
#[expect(deprecated, reason = "ring lacks post-quantum key exchange; see docs/reference/security.md")]
pub(super) fn acceptor(issuer: &Issuer, name: &str, is_expired: bool, protocols: &[&str]) -> TlsAcceptor {
    let mut params = CertificateParams::new(vec![name.to_owned()]).expect("a name");
    if is_expired {
        params.not_before = date_time_ymd(2020, 1, 1);
        params.not_after = date_time_ymd(2020, 2, 1);
    }
    let key = KeyPair::generate().expect("a key");
    let certificate = params.signed_by(&key, issuer).expect("a certificate");
    let key = PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
    let mut config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(vec![certificate.der().clone()], key)
        .expect("a key that fits");
    config.alpn_protocols = protocols.iter().map(|protocol| protocol.as_bytes().to_vec()).collect();
    TlsAcceptor::from(Arc::new(config))
}

/// HTTP/1.1 over TLS: responds to each request with `response`.
async fn secure(acceptor: TlsAcceptor, response: String) -> Server {
    Server::doing(move |stream, _| {
        let acceptor = acceptor.clone();
        let response = response.clone();
        async move {
            let Ok(mut stream) = acceptor.accept(stream).await else { return };
            while request_of(&mut stream).await.is_some() && stream.write_all(response.as_bytes()).await.is_ok() {}
        }
    })
    .await
}

/// Starts a TLS server with a trusted certificate for `name`.
pub(super) async fn secure_server(name: &str, response: &str) -> Server {
    secure(acceptor(&AUTHORITY, name, false, &[]), ok(response)).await
}

#[test]
async fn a_certificate_of_a_trusted_authority_is_accepted() {
    let server = secure(acceptor(&AUTHORITY, "127.0.0.1", false, &[]), ok("secure")).await;
    let origin = server.url("https");
    let all = responses(&sending(json!([{"url": origin, "times": 3}]), &[&origin])).await;
    assert!(all.iter().all(|response| response["body"] == "secure"), "{all:?}");
    assert_eq!(server.connections(), 1);
}

#[test]
async fn a_certificate_that_is_not_trusted_is_refused_with_an_explanation() {
    for (acceptor, text) in [
        (acceptor(&issuer("another authority"), "127.0.0.1", false, &[]), "signed by an unknown certificate authority"),
        (acceptor(&AUTHORITY, "127.0.0.1", true, &[]), "it has expired"),
        (acceptor(&AUTHORITY, "other.example", false, &[]), "it was issued for another name"),
    ] {
        let server = secure(acceptor, ok("")).await;
        let origin = server.url("https");
        let run = sending(json!([{"url": origin}]), &[&origin]);
        let response = responses(&run).await.remove(0);
        let own = response["text"].as_str().unwrap_or_default();
        assert_eq!(response["error"], "tls", "{response}");
        assert!(
            own.contains(&format!("the certificate of {origin} isn't trusted")) && own.contains(text),
            "{response}"
        );
        let lines = run.handle.take_lines();
        assert!(lines.len() == 1 && lines[0].message == own, "{lines:?}");
    }
}

#[test]
async fn a_handshake_that_fails_is_a_descriptive_error() {
    let plain = Server::doing(|mut stream, _| async move {
        _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
        until_closed(&mut stream).await;
    })
    .await;
    let origin = plain.url("https");
    let response = response(json!({"url": origin}), &[&origin]).await;
    assert_eq!(response["error"], "tls", "{response}");
    let text = format!("the TLS handshake with {origin} failed");
    assert!(response["text"].as_str().is_some_and(|own| own.contains(&text)), "{response}");
}

#[test]
async fn a_redirect_away_from_tls_needs_a_grant_and_has_no_credentials() {
    let plain = Server::serving(|head, _| ok(head).into_bytes()).await;
    let redirect = format!("HTTP/1.1 302 Found\r\nlocation: {}\r\ncontent-length: 0\r\n\r\n", plain.http());
    let server = secure(acceptor(&AUTHORITY, "127.0.0.1", false, &[]), redirect).await;
    let origin = server.url("https");
    let request = json!({"url": origin, "headers": [["authorization", "Basic eDp5"], ["x-own", "1"]]});
    let denied = response(request.clone(), &[&origin]).await;
    assert_eq!((&denied["error"], plain.connections()), (&json!("denied"), 0), "{denied}");
    let followed = response(request, &[&origin, &plain.http()]).await;
    let head = followed["body"].as_str().unwrap_or_default();
    assert!(head.contains("x-own: 1") && !head.contains("authorization"), "{followed}");
}

/// Starts an HTTP/2 server. It responds with the request's version, body length and `host`, or with 1,000 headers or
/// trailers.
async fn http2() -> (Server, Arc<AtomicUsize>) {
    let requests = Arc::new(AtomicUsize::new(0));
    let acceptor = acceptor(&AUTHORITY, "127.0.0.1", false, &["h2", "http/1.1"]);
    let seen = Arc::clone(&requests);
    let server = Server::doing(move |stream, closed_tx| {
        let acceptor = acceptor.clone();
        let seen = Arc::clone(&seen);
        async move {
            let Ok(stream) = acceptor.accept(stream).await else { return };
            let service = service_fn(move |request: http::Request<hyper::body::Incoming>| {
                let seen = Arc::clone(&seen);
                async move {
                    seen.fetch_add(1, Ordering::SeqCst);
                    let (head, body) = request.into_parts();
                    if head.uri.path() == "/never" {
                        std::future::pending::<()>().await;
                    }
                    let bytes = body.collect().await.map(|body| body.to_bytes().len()).unwrap_or_default();
                    let host = head.headers.contains_key("host");
                    let text = match head.uri.path() {
                        "/long" => "x".repeat(3_000_000),
                        _ => format!("{:?} {} {bytes} {host}", head.version, head.uri),
                    };
                    let field = |n| (format!("x-{n}").parse().expect("a name"), http::HeaderValue::from_static("1"));
                    let fields_at = |path| (head.uri.path() == path).then(|| (0..1000).map(field).collect());
                    let trailers = std::future::ready(fields_at("/trailers").map(Ok));
                    let mut response = http::Response::new(Full::new(bytes::Bytes::from(text)).with_trailers(trailers));
                    *response.headers_mut() = fields_at("/headers").unwrap_or_default();
                    Ok::<_, Infallible>(response)
                }
            });
            _ = hyper::server::conn::http2::Builder::new(Tokio).serve_connection(TokioIo::new(stream), service).await;
            _ = closed_tx.send(());
        }
    })
    .await;
    (server, requests)
}

#[derive(Clone)]
struct Tokio;

impl<F: Future<Output: Send> + Send + 'static> hyper::rt::Executor<F> for Tokio {
    fn execute(&self, future: F) {
        tokio::spawn(future);
    }
}

#[test]
async fn http2_is_used_where_the_server_has_it() {
    let (server, requests) = http2().await;
    let origin = server.url("https");
    let post = json!({"url": format!("{origin}/post"), "method": "POST", "body_bytes": 2_000_000});
    let long = json!({"url": format!("{origin}/long")});
    let all = responses(&sending(json!([{"url": format!("{origin}/a?b"), "times": 3}, post, long]), &[&origin])).await;
    assert_eq!(all[0]["body"], format!("HTTP/2.0 {origin}/a?b 0 false"));
    assert_eq!(all[3]["body"], format!("HTTP/2.0 {origin}/post 2000000 false"));
    assert_eq!(all[4]["bytes"], 3_000_000);
    assert_eq!((server.connections(), requests.load(Ordering::SeqCst)), (1, 5));
    for fields in ["headers", "trailers"] {
        let response = response(json!({"url": format!("{origin}/{fields}")}), &[&origin]).await;
        assert_eq!(response["error"], "broken", "{fields}");
    }
}

#[test]
async fn a_request_that_times_out_closes_its_connection() {
    let (mut server, requests) = http2().await;
    let origin = server.url("https");
    let never = json!({"url": format!("{origin}/never"), "timeout_ms": 100});
    let all = responses(&sending(json!([{"url": origin}, never, {"url": origin}]), &[&origin])).await;
    assert_eq!(all[1]["error"], "timed-out");
    assert!(all[0]["status"] == 200 && all[2]["status"] == 200, "{all:?}");
    server.connection_is_closed().await;
    assert_eq!((server.connections(), requests.load(Ordering::SeqCst)), (2, 3));
    let mut run = sending(json!([{"url": origin}]), &[&origin]);
    run.call.job_type = "other".to_owned();
    responses(&run).await;
    assert_eq!(server.connections(), 3, "job types never share one");
}

/// An HTTP/2 frame (RFC 9113, section 4.1).
pub(super) fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let len = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&len[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// The guest waits for the heads of two responses, so it doesn't read the first body while the server floods it.
#[test]
async fn a_server_cannot_fill_memory_with_padding_around_an_unread_response() {
    const ROUNDS: usize = 10_000;
    const HEADERS: u8 = 1;
    let acceptor = acceptor(&AUTHORITY, "127.0.0.1", false, &["h2"]);
    let sent = Arc::new(AtomicUsize::new(0));
    let turn = Arc::new(tokio::sync::Mutex::new(()));
    let counter = Arc::clone(&sent);
    let server = Server::doing(move |stream, _| {
        let acceptor = acceptor.clone();
        let turn = Arc::clone(&turn);
        let sent = Arc::clone(&counter);
        async move {
            let mut stream = acceptor.accept(stream).await.unwrap();
            stream.write_all(&frame(4, 0, 0, &[])).await.unwrap();
            stream.read_exact(&mut [0; 24]).await.unwrap();
            let mut head = [0; 9];
            while head[3] != HEADERS {
                stream.read_exact(&mut head).await.unwrap();
                stream.read_exact(&mut vec![0; usize::from(u16::from_be_bytes([head[1], head[2]]))]).await.unwrap();
            }
            let _turn = turn.lock().await;
            if sent.load(Ordering::SeqCst) == 0 {
                stream.write_all(&frame(HEADERS, 4, 1, &[0x88])).await.unwrap();
                let round = [frame(0, 0, 1, b"x"), frame(99, 0, 0, &[0; 16_000])].concat();
                // Only a timeout shows that the peer has stopped reading. Timing out early can't fail the test.
                while sent.fetch_add(1, Ordering::SeqCst) < ROUNDS
                    && matches!(timeout(Duration::from_secs(1), stream.write_all(&round)).await, Ok(Ok(())))
                {
                }
            }
        }
    })
    .await;
    let origin = server.url("https");
    requesting(json!({"url": origin, "together": 2}), &[&origin]).alone().await;
    assert!((1..ROUNDS).contains(&sent.load(Ordering::SeqCst)), "{sent:?}");
}

#[test]
async fn an_early_success_does_not_truncate_the_request() {
    let acceptor = acceptor(&AUTHORITY, "127.0.0.1", false, &["h2"]);
    let (sizes, mut received) = unbounded_channel();
    let server = Server::doing(move |stream, _| {
        let acceptor = acceptor.clone();
        let sizes = sizes.clone();
        let service = service_fn(move |request: http::Request<hyper::body::Incoming>| {
            let sizes = sizes.clone();
            tokio::spawn(async move { sizes.send(request.collect().await.map(|body| body.to_bytes().len()).ok()) });
            async { Ok::<_, Infallible>(http::Response::new(Full::new(bytes::Bytes::from("ok")))) }
        });
        async move {
            let stream = TokioIo::new(acceptor.accept(stream).await.unwrap());
            _ = hyper::server::conn::http2::Builder::new(Tokio).serve_connection(stream, service).await;
        }
    })
    .await;
    let origin = server.url("https");
    let accepted = response(json!({"url": origin, "method": "POST", "body_bytes": 5_000_000}), &[&origin]).await;
    assert_eq!((&accepted["status"], received.recv().await.flatten()), (&json!(200), Some(5_000_000)));
}
