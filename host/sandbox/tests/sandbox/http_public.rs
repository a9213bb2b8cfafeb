//! The grant `*` never reaches a private address.

use jobq_sandbox::GuestOutcome;
use serde_json::{Value, json};

use super::http::requesting;
use super::http_send::response;
use super::network::resolves;
use super::server::{Server, ok};

#[test]
async fn no_spelling_name_or_redirect_reaches_a_private_address() {
    let private = Server::responding(ok("private")).await;
    let port = private.address.port();
    let any = format!("http://*:{port}");
    resolves("inside.test", &[&[private.address.ip()]]);
    resolves("mapped.test", &[&["::ffff:127.0.0.1".parse().unwrap()]]);
    let hosts = "127.0.0.1 127.0.0.1. localhost LOCALHOST. a.localhost 0.0.0.0 0 127.1 2130706433 0x7f.0.0.1 0177.0.0.1 \
                 %31%32%37.0.0.1 ①②⑦.0.0.1 [::1] [::] [::ffff:7f00:1] [::1%25lo] public.test@127.0.0.1 inside.test \
                 mapped.test";
    for host in hosts.split(' ') {
        let url = format!("http://{host}:{port}/");
        let redirect = Server::responding(format!("HTTP/1.1 302 Found\r\nlocation: {url}\r\n\r\n")).await.http();
        for start in [&url, &redirect] {
            let response = response(json!({ "url": start }), &[&any, &redirect]).await;
            let is_malformed = response["text"].to_string().contains("invalid URL") || response["error"] == "invalid";
            assert!(response["error"] == "denied" || is_malformed, "{url}: {response}");
            assert!(host == "a.localhost" || !response.to_string().contains("it needs"), "{response}");
        }

        let outcome = requesting(json!({ "url": url }), &[&any]).alone().await.outcome;
        let GuestOutcome::Completed(result) = &outcome else { panic!("{url}: {outcome:?}") };
        let error = serde_json::from_str::<Value>(result).unwrap()["error"].to_string();
        let refusals = ["HttpRequestDenied", "DestinationIpProhibited", "HttpRequestUriInvalid", "is no URL"];
        assert!(refusals.iter().any(|refusal| error.contains(refusal)), "{url}: {result}");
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
