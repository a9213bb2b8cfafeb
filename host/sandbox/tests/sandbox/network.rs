//! The network that the tests' guests see. It has only the tests' own listeners and names, so a guest reaches nothing
//! else even if a guard is broken.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::sync::{Arc, LazyLock, Mutex};

use async_trait::async_trait;
use jobq_sandbox::{Connector, NetworkOptions, Resolver};
use serde_json::json;
use tokio::net::TcpStream;

use super::{http_send, http_tls, tcp};

/// The DNS answers. Each lookup takes the next list of addresses, and the last list repeats.
static NAMES: LazyLock<Mutex<HashMap<String, Vec<Vec<IpAddr>>>>> = LazyLock::new(Mutex::default);

/// The addresses that guests can connect to.
static LISTENERS: Mutex<Vec<SocketAddr>> = Mutex::new(Vec::new());

/// Returns the options of the tests' network, which trust the tests' own certificate authority.
pub(super) fn network() -> NetworkOptions {
    NetworkOptions {
        resolver: Arc::new(TestNetwork),
        connector: Arc::new(TestNetwork),
        proxy: None,
        authorities: vec![http_tls::authority()],
    }
}

pub(super) fn resolves(name: &str, responses: &[&[IpAddr]]) {
    let responses = responses.iter().map(|addresses| addresses.to_vec()).collect();
    NAMES.lock().unwrap().insert(name.to_owned(), responses);
}

/// Lets guests connect to a test's listener until it is dropped.
pub(super) struct Reachable(SocketAddr);

impl Reachable {
    pub(super) fn at(address: SocketAddr) -> Self {
        assert!(address.ip().is_loopback(), "{address}");
        LISTENERS.lock().unwrap().push(address);
        Self(address)
    }
}

impl Drop for Reachable {
    fn drop(&mut self) {
        let mut listeners = LISTENERS.lock().unwrap();
        let index = listeners.iter().position(|address| *address == self.0).unwrap();
        listeners.swap_remove(index);
    }
}

struct TestNetwork;

#[async_trait]
impl Resolver for TestNetwork {
    async fn resolve(&self, name: &str) -> io::Result<Vec<IpAddr>> {
        let mut names = NAMES.lock().unwrap();
        let responses = names.get_mut(name).ok_or_else(|| io::Error::other("no test has defined this name"))?;
        Ok(if responses.len() > 1 { responses.remove(0) } else { responses[0].clone() })
    }
}

#[async_trait]
impl Connector for TestNetwork {
    async fn connect(&self, address: SocketAddr) -> io::Result<TcpStream> {
        if !LISTENERS.lock().unwrap().contains(&address) {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        TcpStream::connect(address).await
    }
}

#[test]
async fn even_a_granted_guest_reaches_only_the_listeners_of_the_tests() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap().to_string();
    for origin in [format!("http://{address}"), format!("https://{address}")] {
        let response = http_send::response(json!({ "url": origin }), &[&origin]).await;
        assert_eq!(response["error"], "connect", "{response}");
    }
    for grant in [address.clone(), format!("{address}/tls")] {
        let run = tcp::operating(&json!([{"op": "connect", "to": address}]), &[&grant]);
        assert_eq!(tcp::results(&run).await, ["error: connection-refused"]);
    }
    assert_eq!(listener.accept().unwrap_err().kind(), io::ErrorKind::WouldBlock);
}
