//! Headers that the host adds: they go to their own origin and nowhere else.

use jobq_sandbox::{GuestOutcome, HttpGrant, SecretHeader};
use serde_json::{Value, json};

use super::server::{Server, ok};
use super::support::Run;

/// Redirects `/?URL` to the URL. Otherwise, responds with the request's `authorization` headers in angle brackets.
async fn server() -> Server {
    Server::serving(|head, _| {
        let values: Vec<_> = head.lines().filter_map(|line| line.strip_prefix("authorization: ")).collect();
        let response = match head.split(' ').nth(1).unwrap().strip_prefix("/?") {
            Some(to) => format!("HTTP/1.1 307 Moved\r\nlocation: {to}\r\ncontent-length: 0\r\n\r\n"),
            None => ok(&format!("<{}>", values.join(","))),
        };
        response.into_bytes()
    })
    .await
}

/// Runs a guest that is granted both origins, with a header for the first.
async fn result(guest: &str, request: Value, origins: [&str; 2]) -> String {
    let payload = if guest == "http" { request } else { json!({ "requests": [request] }) };
    let mut run = Run::guest(guest, &payload.to_string());
    run.grants.http = origins.map(|origin| HttpGrant::parse(origin).unwrap()).to_vec();
    run.grants.headers = vec![SecretHeader::new(run.grants.http[0].clone(), "Authorization", "hunter2").unwrap()];
    assert!(!format!("{:?}", run.grants).contains("hunter2"));
    let report = run.alone().await;
    let GuestOutcome::Completed(result) = report.outcome else { panic!("{report:?}") };
    result
}

#[test]
async fn both_interfaces_add_the_header_for_its_origin_only() {
    let api = server().await.http();
    let other = server().await.http();
    let own = [json!({ "authorization": "own" }), json!([["authorization", "own"], ["Authorization", "own"]])];
    for (guest, own) in ["http", "http_send"].into_iter().zip(own) {
        for (request, expected) in [
            (json!({ "url": api }), "<hunter2>"),
            (json!({ "url": api, "headers": own }), "<hunter2>"),
            (json!({ "url": other }), "<>"),
            (json!({ "url": format!("{api}/?{api}/next"), "follow": 1 }), "<hunter2>"),
            (json!({ "url": format!("{api}/?{other}/next"), "follow": 1 }), "<>"),
            (json!({ "url": api, "method": "TRACE" }), "denied"),
            (json!({ "url": api, "method": "trace" }), "denied"),
            (json!({ "url": other, "method": "TRACE" }), "<>"),
        ] {
            let result = result(guest, request.clone(), [&api, &other]).await;
            assert!(result.to_lowercase().contains(expected), "{guest} {request}: {result}");
        }
    }
}

#[test]
async fn a_denial_does_not_suggest_a_list_without_the_headers() {
    let result = result("http_send", json!({ "url": "http://c.test" }), ["http://a.test", "http://b.test"]).await;
    assert!(result.contains("added to `http`") && !result.contains("a.test"), "{result}");
}

#[test]
async fn another_origin_cannot_redirect_to_an_authenticated_request() {
    let api = server().await.http();
    let other = server().await.http();
    for url in [format!("{other}/?{api}/"), format!("{api}/?{other}/?{api}/?{api}/")] {
        let result = result("http_send", json!({ "url": url }), [&api, &other]).await;
        assert!(result.contains("<>"), "{url}: {result}");
        let followed_by_guest = self::result("http", json!({ "url": url, "follow": 3 }), [&api, &other]).await;
        assert!(followed_by_guest.contains("HttpRequestDenied"), "{url}: {followed_by_guest}");
    }
}
