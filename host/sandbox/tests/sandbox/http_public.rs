//! The grant `*` never reaches a private address.

use jobq_sandbox::HttpGrant;
use serde_json::json;

use super::http_send::{resolves, response};
use super::server::{Server, ok};
use super::support::Run;

#[test]
fn it_covers_public_hosts_with_the_same_scheme_and_port() {
    let includes = |grant, url| HttpGrant::parse(grant).unwrap().includes(&HttpGrant::for_url(url).unwrap());
    for url in ["https://example.com/", "https://8.8.8.8/", "https://[2606:4700::1111]/"] {
        assert!(includes("https://*", url) && !includes("https://*:8443", url) && !includes("http://*:443", url));
    }
    assert!(includes("https://*:8443", "https://example.com:8443/"));
}

#[test]
async fn no_spelling_name_or_redirect_reaches_a_private_address() {
    let private = Server::responding(ok("private")).await;
    let port = private.address.port();
    let any = format!("http://*:{port}");
    resolves("inside.test", &[&[private.address.ip()]]);
    resolves("mapped.test", &[&["::ffff:127.0.0.1".parse().unwrap()]]);
    let hosts = "127.0.0.1 127.0.0.1. localhost LOCALHOST. a.localhost 0.0.0.0 0 127.1 2130706433 0x7f.0.0.1 0177.0.0.1 \
                 %31%32%37.0.0.1 ①②⑦.0.0.1 [::1] [::] [::ffff:7f00:1] [::127.0.0.1] [64:ff9b::7f00:1] [2002:7f00:1::] \
                 [fe80::1%25lo] 10.0.0.1 169.254.169.254 example.com@127.0.0.1 inside.test mapped.test";
    for host in hosts.split(' ') {
        let url = format!("http://{host}:{port}/");
        let redirect = Server::responding(format!("HTTP/1.1 302 Found\r\nlocation: {url}\r\n\r\n")).await.http();
        for start in [&url, &redirect] {
            let response = response(json!({ "url": start }), &[&any, &redirect]).await;
            let is_malformed = response["text"].to_string().contains("invalid URL") || response["error"] == "invalid";
            assert!(response["error"] == "denied" || is_malformed, "{url}: {response}");
            assert!(host == "a.localhost" || !response.to_string().contains("it needs"), "{response}");
        }
        let mut wasi = Run::guest("http", &json!({ "url": url }).to_string());
        wasi.grants.http = vec![HttpGrant::parse(&any).unwrap()];
        wasi.alone().await;
    }
    assert_eq!(private.connections(), 0);
}

#[test]
async fn it_does_not_combine_with_a_granted_private_address() {
    let private = Server::serving(|_, _| ok("private").into_bytes()).await;
    let [any, named] = ["*", "customer.test"].map(|host| format!("http://{host}:{}", private.address.port()));
    resolves("customer.test", &[&[private.address.ip()]]);
    assert_eq!(response(json!({ "url": named }), &[&any, &named, &private.http()]).await["body"], "private");
    let denied = response(json!({ "url": named }), &[&any, &private.http()]).await;
    assert!(denied["error"] == "denied" && !denied.to_string().contains("127.0.0.1"), "{denied}");
}
