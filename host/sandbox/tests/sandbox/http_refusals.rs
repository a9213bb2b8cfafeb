//! A request is sent again if an HTTP/2 server promises that it hasn't processed it, and only then.

use std::fs;
use std::process::{Child, Command};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use jobq_harness::{ReservedPort, eventually, needs_linux, skip};
use jobq_sandbox::GuestOutcome;
use rcgen::{CertificateParams, KeyPair};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::http::requesting;
use super::http_send::sending;
use super::http_tls::{AUTHORITY, acceptor, frame};
use super::network::Reachable;
use super::server::Server;
use super::support::Run;

// Frame types, flags and error codes of RFC 9113.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const NO_ERROR: u32 = 0;
const INTERNAL_ERROR: u32 = 2;
const REFUSED_STREAM: u32 = 7;

/// What the server does with a request, once it has all of it.
#[derive(Clone, Copy, Debug)]
enum Reaction {
    Respond,
    Reset(u32),
    /// Sends GOAWAY with a last stream id below the request's.
    GoAwayBefore,
    /// Sends GOAWAY with this code and the request's stream id, and closes the connection.
    GoAwayAfter(u32),
}

use Reaction::{GoAwayAfter, GoAwayBefore, Reset, Respond};

type Bodies = Arc<Mutex<Vec<Vec<u8>>>>;

/// Starts a server that reacts to its requests in this order, and records their bodies.
async fn reacting(reactions: &[Reaction]) -> (Server, Bodies) {
    let acceptor = acceptor(&AUTHORITY, "127.0.0.1", false, &["h2"]);
    let reactions = reactions.to_vec();
    let bodies = Bodies::default();
    let recorded = Arc::clone(&bodies);
    let requests = Arc::new(AtomicUsize::new(0));
    let server = Server::doing(move |stream, _| {
        let acceptor = acceptor.clone();
        let reactions = reactions.clone();
        let bodies = Arc::clone(&recorded);
        let requests = Arc::clone(&requests);
        async move {
            let mut stream = acceptor.accept(stream).await.unwrap();
            stream.read_exact(&mut [0; 24]).await.unwrap();
            stream.write_all(&greeting()).await.unwrap();
            while let Some((id, body)) = read_request(&mut stream).await {
                bodies.lock().unwrap().push(body);
                let reaction = reactions.get(requests.fetch_add(1, Ordering::SeqCst)).copied().unwrap_or(Respond);
                stream.write_all(&frame_for(reaction, id)).await.unwrap();
                if matches!(reaction, GoAwayAfter(_)) {
                    _ = stream.shutdown().await;
                }
            }
        }
    })
    .await;
    (server, bodies)
}

/// Returns the server's first frames, which let the client send large bodies without waiting.
fn greeting() -> Vec<u8> {
    let window = (1_u32 << 30).to_be_bytes();
    let initial_window_size = [&[0, 4][..], &window].concat();
    [frame(SETTINGS, 0, 0, &initial_window_size), frame(SETTINGS, ACK, 0, &[]), frame(WINDOW_UPDATE, 0, 0, &window)]
        .concat()
}

/// Returns the stream id and the body of the next request.
async fn read_request(stream: &mut (impl AsyncReadExt + Unpin)) -> Option<(u32, Vec<u8>)> {
    let mut body = Vec::new();
    loop {
        let length_and_kind = stream.read_u32().await.ok()?;
        let kind = length_and_kind.to_be_bytes()[3];
        let flags = stream.read_u8().await.ok()?;
        let id = stream.read_u32().await.ok()?;
        let mut payload = vec![0; length_and_kind as usize >> 8];
        stream.read_exact(&mut payload).await.ok()?;
        if kind == DATA {
            body.extend(payload);
        }
        if matches!(kind, DATA | HEADERS) && flags & END_STREAM != 0 {
            return Some((id, body));
        }
    }
}

fn frame_for(reaction: Reaction, id: u32) -> Vec<u8> {
    let go_away = |last: u32, code: u32| frame(GOAWAY, 0, 0, &[last.to_be_bytes(), code.to_be_bytes()].concat());
    match reaction {
        // 0x88 is `:status: 200` in HPACK's static table.
        Respond => frame(HEADERS, END_HEADERS | END_STREAM, id, &[0x88]),
        Reset(code) => frame(RST_STREAM, 0, id, &code.to_be_bytes()),
        GoAwayBefore => go_away(id.saturating_sub(2), NO_ERROR),
        GoAwayAfter(code) => go_away(id, code),
    }
}

/// Returns guests that post `len` bytes: one passes the body whole, and the other streams it through `wasi:http`.
fn posts(origin: &str, len: usize) -> [Run; 2] {
    let request = json!({"url": origin, "method": "POST", "body_bytes": len});
    let mut streamed = requesting(request.clone(), &[origin]);
    // Guests of different types share no connection.
    streamed.call.job_type = "streamed".to_owned();
    [sending(json!([request]), &[origin]), streamed]
}

/// Runs one of the [`posts`], and returns whether it got status 200.
async fn succeeds(run: &Run) -> bool {
    let outcome = run.alone().await.outcome;
    let GuestOutcome::Completed(result) = &outcome else { panic!("{outcome:?}") };
    let result: Value = serde_json::from_str(result).unwrap();
    result[0]["status"] == 200 || result["response"]["status"] == 200
}

fn lengths(bodies: &Bodies) -> Vec<usize> {
    bodies.lock().unwrap().iter().map(Vec::len).collect()
}

#[test]
async fn an_unprocessed_post_is_sent_again_with_its_whole_body() {
    for refusals in [
        &[Reset(REFUSED_STREAM)][..],
        &[GoAwayBefore],
        &[GoAwayBefore, Reset(REFUSED_STREAM)],
        &[Reset(REFUSED_STREAM); 2],
    ] {
        for len in [0, 200_000] {
            let (server, bodies) = reacting(&[refusals, &[Respond], refusals].concat()).await;
            for run in posts(&server.url("https"), len) {
                assert!(succeeds(&run).await, "{refusals:?} with {len} bytes");
            }
            assert_eq!(lengths(&bodies), vec![len; 2 * (refusals.len() + 1)], "{refusals:?}");
        }
    }
}

#[test]
async fn a_post_that_meets_the_goaway_of_a_pooled_connection_is_sent_on_a_new_one() {
    let (server, bodies) = reacting(&[Respond, GoAwayBefore]).await;
    let origin = server.url("https");
    let run = sending(json!([{"url": origin, "method": "POST", "body": "charge"}]), &[&origin]);
    assert!(succeeds(&run).await && succeeds(&run).await);
    assert_eq!(*bodies.lock().unwrap(), [b"charge"; 3]);
    assert_eq!(server.connections(), 2);
}

#[test]
async fn a_post_that_may_have_been_processed_is_not_sent_again() {
    for reaction in
        [Reset(INTERNAL_ERROR), GoAwayAfter(NO_ERROR), GoAwayAfter(INTERNAL_ERROR), GoAwayAfter(REFUSED_STREAM)]
    {
        let (server, bodies) = reacting(&[reaction; 2]).await;
        for run in posts(&server.url("https"), 10) {
            assert!(!succeeds(&run).await, "{reaction:?}");
        }
        assert_eq!(lengths(&bodies), [10, 10], "{reaction:?}");
    }
}

#[test]
async fn a_request_is_tried_three_times() {
    let (server, bodies) = reacting(&[Reset(REFUSED_STREAM); 4]).await;
    let [whole, _] = posts(&server.url("https"), 10);
    assert!(!succeeds(&whole).await);
    assert_eq!((lengths(&bodies).len(), server.connections()), (3, 2));
}

#[test]
async fn a_large_body_is_sent_again_only_if_it_was_passed_whole() {
    const LEN: usize = 300_000;
    let (server, bodies) = reacting(&[Reset(REFUSED_STREAM), Respond, Reset(REFUSED_STREAM)]).await;
    let [whole, streamed] = posts(&server.url("https"), LEN);
    assert!(succeeds(&whole).await && !succeeds(&streamed).await);
    assert_eq!(lengths(&bodies), [LEN; 3]);
}

struct Nginx(Child);

impl Drop for Nginx {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// With a small `http2_body_preread_size`, nginx refuses a body that is sent before its settings are acknowledged.
#[gate_test]
async fn a_post_that_nginx_refuses_is_sent_again() {
    needs_linux("listening on a reserved port");
    let dir = tempfile::tempdir().unwrap();
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap().signed_by(&key, &AUTHORITY).unwrap();
    fs::write(dir.path().join("tls.pem"), certificate.pem() + &key.serialize_pem()).unwrap();
    let port = ReservedPort::any();
    let address = port.address();
    let temp_paths =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|name| format!("{name}_temp_path temp;")).concat();
    let settings = format!(
        "daemon off; master_process off; pid pid; error_log log info; events {{}}
         http {{ {temp_paths} access_log off; server {{
             listen {address} ssl http2; ssl_certificate tls.pem; ssl_certificate_key tls.pem;
             http2_body_preread_size 1k; return 200;
         }} }}"
    );
    fs::write(dir.path().join("nginx.conf"), settings).unwrap();
    let start = |program| Command::new(program).args(["-c", "nginx.conf", "-e", "log", "-p"]).arg(dir.path()).spawn();
    let _nginx =
        Nginx(start("nginx").or_else(|_| start("/usr/sbin/nginx")).unwrap_or_else(|_| skip("nginx is not installed")));
    eventually("nginx to listen", || std::net::TcpStream::connect(address).ok());
    let _reachable = Reachable::at(address);

    // Only a request that overtakes the acknowledgement is refused, so each round needs new connections.
    let was_refused =
        || fs::read_to_string(dir.path().join("log")).unwrap().contains("before settings were acknowledged");
    for round in 0..1000 {
        for mut run in posts(&format!("https://{address}"), 100) {
            run.call.job_type += &round.to_string();
            assert!(succeeds(&run).await);
        }
        if was_refused() {
            return;
        }
    }
    panic!("nginx refused no request");
}
