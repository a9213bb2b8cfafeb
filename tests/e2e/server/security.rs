//! Pages on other sites can't reach the queue through a browser, and a port that is in use only causes a warning.

use super::client::Served;

#[test]
fn only_own_names_are_served_and_other_sites_cannot_post() {
    let served = Served::with("[server]\nhosts = [\"Jobs.example.com\"]\n", &["echo"]);
    let get = |host: &str| served.send("GET", "/v1/status", &[("Host", host)], "");
    get("evil.example:7440").problem(403, "forbidden");
    assert_eq!(get("jobs.example.com").status, 200);
    assert_eq!(get("localhost:1").status, 200);
    let body = r#"{"type": "echo"}"#;
    let post = |header| served.send("POST", "/v1/jobs", &[("Content-Type", "application/json"), header], body);
    post(("Sec-Fetch-Site", "cross-site")).problem(403, "forbidden");
    post(("Origin", "https://evil.example")).problem(403, "forbidden");
    assert_eq!(post(("Sec-Fetch-Site", "same-origin")).status, 201);
    for header in [("Sec-Fetch-Site", "same-origin"), ("Origin", "null")] {
        assert!(post(header).header("content-security-policy").is_some(), "{header:?}");
    }

    for path in ["/", "/v1/status", "/v1/nothing", "/openapi.json"] {
        let response = served.send("GET", path, &[], "");
        let policy = response.header("content-security-policy").unwrap();
        assert!(policy.starts_with("default-src 'none'") && !policy.contains("unsafe"), "{path}: {policy}");
        assert_eq!(response.header("x-content-type-options"), Some("nosniff"), "{path}");
        assert_eq!(response.header("access-control-allow-origin"), None, "{path}");
    }
}
