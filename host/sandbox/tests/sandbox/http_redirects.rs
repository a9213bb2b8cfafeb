//! Redirects: method, body and credentials of the next request, and that every hop is checked.

use std::sync::{Arc, Mutex};

use jobq_sandbox::Secret;
use serde_json::{Value, json};

use super::http_send::{response, responses, sending};
use super::server::{Server, header};

/// Starts a server that redirects every path under `/from` to `to` with `status`. It records the head and body of all
/// other requests.
async fn redirecting(status: u16, to: &str) -> (Server, Arc<Mutex<Vec<(String, String)>>>) {
    let arrived = Arc::new(Mutex::new(Vec::new()));
    let to = to.to_owned();
    let seen = Arc::clone(&arrived);
    let server = Server::serving(move |head, body| {
        if head.split(' ').nth(1).is_some_and(|path| path.starts_with("/from")) {
            let response = moved(status, &to);
            return if head.starts_with("HEAD") { response[..response.len() - 5].to_vec() } else { response };
        }
        seen.lock().expect("not poisoned").push((head.to_owned(), String::from_utf8_lossy(body).into_owned()));
        b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n".to_vec()
    })
    .await;
    (server, arrived)
}

fn moved(status: u16, to: &str) -> Vec<u8> {
    format!("HTTP/1.1 {status} Moved\r\nlocation: {to}\r\ncontent-length: 5\r\n\r\nmoved").into_bytes()
}

#[test]
async fn method_and_body_change_as_the_standards_say() {
    for (status, method, next, keeps_body) in [
        (301, "POST", "GET", false),
        (302, "POST", "GET", false),
        (303, "POST", "GET", false),
        (303, "PUT", "GET", false),
        (303, "HEAD", "HEAD", true),
        (301, "PUT", "PUT", true),
        (302, "DELETE", "DELETE", true),
        (307, "POST", "POST", true),
        (308, "POST", "POST", true),
    ] {
        let (server, arrived) = redirecting(status, "../to?q=1").await;
        let headers = json!([["content-type", "text/plain"], ["x-own", "1"]]);
        let url = format!("{}/from/here", server.http());
        let response =
            response(json!({"url": url, "method": method, "headers": headers, "body": "text"}), &[&server.http()])
                .await;
        let name = format!("{status} {method}: {response}");
        assert_eq!(response["url"], format!("{}/to?q=1", server.http()), "{name}");
        let arrived = arrived.lock().expect("not poisoned");
        let Some((head, body)) = arrived.first() else { panic!("{name}") };
        assert!(head.starts_with(&format!("{next} ")), "{name}: {head}");
        assert_eq!(
            (body == "text", head.contains("content-type: text/plain")),
            (keeps_body, keeps_body),
            "{name}: {head}"
        );
        assert_eq!(header(head, "x-own"), Some("1"), "{name}");
    }
}

#[test]
async fn credentials_stay_at_their_origin() {
    let (other, at_other) = redirecting(302, "").await;
    let secret = "hunter2-0123456789";
    let headers =
        json!([["Authorization", "Basic eDp5"], ["Cookie", "a=b"], ["x-key", format!("key {secret}")], ["x-own", "1"]]);
    for (status, to, is_same) in [(302, "/to".to_owned(), true), (302, other.http(), false), (307, other.http(), false)]
    {
        let (server, at_server) = redirecting(status, &to).await;
        let request = json!({"url": format!("{}/from", server.http()), "headers": headers});
        let mut run = sending(json!([request]), &[&server.http(), &other.http()]);
        run.grants.secrets = [("KEY".to_owned(), Secret::new(secret))].into_iter().collect();
        assert_eq!(responses(&run).await[0]["status"], 200);
        let arrived = if is_same { &at_server } else { &at_other };
        let (head, _) = arrived.lock().expect("not poisoned").pop().expect("a request");
        for name in ["authorization", "cookie", "x-key"] {
            assert_eq!(header(&head, name).is_some(), is_same, "{name}: {head}");
        }
        assert_eq!(header(&head, "x-own"), Some("1"), "{head}");
    }
}

#[test]
async fn at_most_five_redirects_are_followed() {
    let server = Server::serving(|head, _| {
        let at: u32 = head.split(['/', ' ']).nth(2).and_then(|n| n.parse().ok()).expect("a number");
        if at == 0 {
            b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n".to_vec()
        } else {
            moved(302, &format!("/{}", at - 1))
        }
    })
    .await;
    let at = |n: u32, max: Value| json!({"url": format!("{}/{n}", server.http()), "max_redirects": max});
    let requests = json!([
        at(5, json!(null)),
        at(6, json!(null)),
        at(6, json!(100)),
        at(2, json!(2)),
        at(2, json!(1)),
        at(1, json!(0))
    ]);
    let all = responses(&sending(requests, &[&server.http()])).await;
    let redirected =
        |limit: u32| format!("too many redirects: {} redirected again after {limit} redirects", server.http());
    assert_eq!((&all[0]["status"], &all[0]["url"]), (&json!(200), &json!(format!("{}/0", server.http()))));
    assert_eq!(all[1], json!({"error": "broken", "text": redirected(5)}));
    assert_eq!(all[2], all[1], "no more than five");
    assert_eq!(all[3]["status"], 200);
    assert_eq!(all[4], json!({"error": "broken", "text": redirected(1)}));
    assert_eq!((&all[5]["status"], &all[5]["body"]), (&json!(302), &json!("moved")), "the redirect itself");
    assert_eq!(server.connections(), 1, "all over one connection");
}

#[test]
async fn a_redirect_loop_ends() {
    let (server, _) = redirecting(302, "/from").await;
    let response = response(json!({"url": format!("{}/from", server.http())}), &[&server.http()]).await;
    assert_eq!(response["error"], "broken", "{response}");
}

#[test]
async fn every_hop_is_checked() {
    let (other, at_other) = redirecting(302, "").await;
    let port = other.address.port();
    for to in [
        format!("http://[::ffff:127.0.0.1]:{port}/"),
        other.http(),
        format!("//127.0.0.1:{port}/"),
        format!("http://localhost:{port}/"),
        format!("https://127.0.0.1:{port}/"),
    ] {
        let (server, _) = redirecting(307, &to).await;
        let response = response(json!({"url": format!("{}/from", server.http())}), &[&server.http()]).await;
        assert_eq!(response["error"], "denied", "{to}: {response}");
        assert!(response["text"].as_str().is_some_and(|text| text.contains("`http = [")), "{response}");
    }
    for to in [
        "http://user:hunter2@127.0.0.1/",
        "http://2130706433/",
        "ftp://127.0.0.1/hunter2",
        "http://",
        "file:///etc/passwd",
    ] {
        let (server, _) = redirecting(302, to).await;
        let response =
            response(json!({"url": format!("{}/from", server.http())}), &[&server.http(), "http://127.0.0.1"]).await;
        assert!(response["error"] == "broken" || response["error"] == "invalid", "{to}: {response}");
        assert!(!response.to_string().contains("hunter2"), "{response}");
    }
    assert_eq!((other.connections(), at_other.lock().expect("not poisoned").len()), (0, 0));
}

#[test]
async fn a_redirect_without_a_location_is_a_response() {
    for raw_response in
        ["HTTP/1.1 302 Found\r\ncontent-length: 0\r\n\r\n", "HTTP/1.1 304 Not Modified\r\nlocation: /to\r\n\r\n"]
    {
        let server = Server::serving(move |_, _| raw_response.as_bytes().to_vec()).await;
        let response = response(json!({"url": server.http()}), &[&server.http()]).await;
        assert!(response["status"] == 302 || response["status"] == 304, "{response}");
    }
}

#[test]
async fn redirects_count_as_requests() {
    let (server, _) = redirecting(302, "/to").await;
    let request = json!({"url": format!("{}/from", server.http()), "times": 501});
    let all = responses(&sending(json!([request]), &[&server.http()])).await;
    assert_eq!(all.iter().filter(|response| response["status"] == 200).count(), 500);
    assert_eq!(all[500]["error"], "denied", "{}", all[500]);
}
