//! Keeps tests harmless when they fail: no guest is sent to an address outside this machine.

use std::fs;

use jobq_harness::repository;
use regex::Regex;
use walkdir::{DirEntry, WalkDir};

use super::sources;

/// The directories whose tests run guests.
const DIRS: [&str; 5] =
    ["examples/customers", "guest-sdk/rust/template", "host/sandbox/tests", "tests/e2e", "tests/suites"];

/// Files whose requests are never sent.
const EXEMPT: [&str; 2] = ["guest-sdk/rust/template/src/lib.rs", "tests/e2e/tidy/network.rs"];

/// Finds the host in the usual ways to write a request: a field of a payload, or the argument of a call.
const REQUEST: &str = r#"(?:"(?:url|notify)": |URL: |\b(?:fetch|[gG]et|[pP]ost|urlopen)\()f?["'`]https?://([\w.-]+)"#;

/// Finds the host of a TCP connection or a lookup.
const SOCKET: &str = r#"(?:Dial\("tcp", |create_connection\(\(|"lookup", "name": |"connect", "to": )["']([\w.-]+)"#;

fn is_this_machine(host: &str) -> bool {
    let is_loopback = host.starts_with("127.") && !host.contains(char::is_alphabetic);
    is_loopback || host == "localhost" || host == "0.0.0.0"
}

/// Returns the hosts outside this machine that `text` sends a request to, or connects to.
fn outside_hosts<'a>(pattern: &Regex, text: &'a str) -> Vec<&'a str> {
    let hosts = pattern.captures_iter(text).map(|found| found.extract::<1>().1[0]);
    hosts.filter(|host| !is_this_machine(host)).collect()
}

fn pattern() -> Regex {
    Regex::new(&format!("{REQUEST}|{SOCKET}")).unwrap()
}

#[test]
fn no_test_sends_a_guest_to_another_machine() {
    let pattern = pattern();
    let is_ours = |entry: &DirEntry| !["target", "node_modules", ".venv"].iter().any(|name| entry.file_name() == *name);
    let mut found = Vec::new();
    for entry in DIRS.iter().flat_map(|dir| WalkDir::new(repository().join(dir)).into_iter().filter_entry(is_ours)) {
        let file = entry.unwrap().into_path();
        let path = file.strip_prefix(repository()).unwrap().display().to_string();
        if EXEMPT.contains(&path.as_str()) {
            continue;
        }
        let Ok(text) = fs::read_to_string(&file) else { continue };
        for host in outside_hosts(&pattern, &text) {
            // The sandbox's tests have a resolver of their own.
            if !(path.starts_with("host/sandbox/") && host.ends_with(".test")) {
                found.push(format!("{path}: {host}"));
            }
        }
    }
    assert!(found.is_empty(), "aim these at a loopback listener of the test, in case a guard breaks: {found:#?}");
}

#[test]
fn the_rule_tells_requests_from_settings() {
    let text = r#"
        json!({"url": "http://169.254.169.254/"}); fetch('https://example.com'); net.Dial("tcp", "db.example:5432")
        json!({"url": "http://127.0.0.1:1"}); fetch(`http://localhost:${port}`); http = ["https://granted.example"]"#;
    assert_eq!(outside_hosts(&pattern(), text), ["169.254.169.254", "example.com", "db.example"]);
}

/// The sandbox's tests replace the resolver and the connector, which must therefore be the only ways out.
#[test]
fn the_sandbox_has_one_resolver_and_one_connector() {
    let calls = ["TcpStream::connect", "TcpSocket::new", "to_socket_addrs", "lookup_host"];
    let files =
        sources("host/sandbox/src").into_iter().filter(|(_, code)| calls.iter().any(|call| code.contains(call)));
    let mut paths: Vec<_> = files.map(|(path, _)| path).collect();
    paths.sort();
    assert_eq!(paths, ["imports/network/connector.rs", "imports/network/resolve.rs"]);
}
