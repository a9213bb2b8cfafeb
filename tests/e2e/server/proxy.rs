//! A proxy between commands and a daemon, which checks the daemon's responses and can cut its connections.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, Weak};
use std::thread;

use super::wire::Message;

/// Passes bytes on as they arrive. When it is dropped, it asserts that each response has fitted the OpenAPI document,
/// because a panic in one of its threads wouldn't fail the test.
pub(crate) struct Proxy {
    pub(crate) address: SocketAddr,
    connections: Arc<Mutex<Vec<Arc<Connection>>>>,
}

struct Connection {
    client: Side,
    daemon: Side,
}

struct Side {
    stream: TcpStream,
    /// Everything that this side has sent.
    sent: Mutex<Vec<u8>>,
}

impl Proxy {
    pub(crate) fn start(daemon: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = Self { address: listener.local_addr().unwrap(), connections: Arc::default() };
        let connections = Arc::downgrade(&proxy.connections);
        thread::spawn(move || accept(&listener, daemon, &connections));
        proxy
    }

    /// Closes every open connection, as a proxy does when its timeout expires.
    pub(crate) fn cut(&self) {
        for connection in self.connections.lock().unwrap().iter() {
            _ = connection.client.stream.shutdown(Shutdown::Both);
            _ = connection.daemon.stream.shutdown(Shutdown::Both);
        }
    }

    /// Returns how many requests have started with `start`, such as `POST /v1/releases`.
    pub(crate) fn count(&self, start: &str) -> usize {
        let connections = self.connections.lock().unwrap();
        let requests = connections.iter().flat_map(|connection| connection.client.messages());
        requests.filter(|request| request.start.starts_with(start)).count()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.cut();
        let connections = std::mem::take(&mut self.connections).lock().unwrap().clone();
        // This wakes the thread that accepts, which finds that the proxy is gone.
        _ = TcpStream::connect(self.address);
        if thread::panicking() {
            return;
        }
        for connection in connections {
            for (request, response) in connection.client.messages().iter().zip(connection.daemon.messages()) {
                response.assert_answers(&request.start);
            }
        }
    }
}

fn accept(listener: &TcpListener, daemon: SocketAddr, connections: &Weak<Mutex<Vec<Arc<Connection>>>>) {
    for client in listener.incoming().flatten() {
        let Some(connections) = connections.upgrade() else { return };
        let Ok(daemon) = TcpStream::connect(daemon) else { continue };
        let connection = Arc::new(Connection { client: Side::new(client), daemon: Side::new(daemon) });
        connections.lock().unwrap().push(connection.clone());
        let same = connection.clone();
        thread::spawn(move || connection.client.pass_to(&connection.daemon));
        thread::spawn(move || same.daemon.pass_to(&same.client));
    }
}

impl Side {
    fn new(stream: TcpStream) -> Self {
        _ = stream.set_nodelay(true);
        Self { stream, sent: Mutex::default() }
    }

    fn pass_to(&self, other: &Self) {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(length @ 1..) = (&self.stream).read(&mut buffer) {
            self.sent.lock().unwrap().extend_from_slice(&buffer[..length]);
            _ = (&other.stream).write_all(&buffer[..length]);
        }
        _ = other.stream.shutdown(Shutdown::Write);
    }

    fn messages(&self) -> Vec<Message> {
        let sent = self.sent.lock().unwrap();
        let mut rest = sent.as_slice();
        std::iter::from_fn(|| Message::read(&mut rest)).collect()
    }
}
