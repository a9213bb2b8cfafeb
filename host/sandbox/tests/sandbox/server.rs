//! Test servers. They run in the test process, so a test can see their connections, the bytes that arrive, and when the
//! client closes.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::network::Reachable;
use super::support::TIMEOUT;

/// A test server that listens on a free port.
pub(super) struct Server {
    pub(super) address: SocketAddr,
    /// The number of connections that the server has accepted.
    seen: Arc<AtomicUsize>,
    /// Gets a message for each connection that the other side has closed.
    closed: UnboundedReceiver<()>,
}

/// What a server does with a connection.
pub(super) type ConnectionHandler =
    Arc<dyn Fn(TcpStream, UnboundedSender<()>) -> tokio::task::JoinHandle<()> + Send + Sync>;

impl Server {
    pub(super) async fn at(ip: impl Into<std::net::IpAddr>, conduct: ConnectionHandler) -> Self {
        let listener = TcpListener::bind(SocketAddr::new(ip.into(), 0)).await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let seen = Arc::new(AtomicUsize::new(0));
        let (closed_tx, closed) = unbounded_channel();
        let reachable = Reachable::at(address);
        tokio::spawn({
            let seen = Arc::clone(&seen);
            async move {
                let _reachable = reachable;
                while let Ok((stream, _)) = listener.accept().await {
                    seen.fetch_add(1, Ordering::SeqCst);
                    conduct(stream, closed_tx.clone());
                }
            }
        });
        Self { address, seen, closed }
    }

    /// Reads the head of a request, writes `response`, and closes.
    pub(super) async fn responding(response: impl Into<Vec<u8>>) -> Self {
        let response = response.into();
        Self::doing(move |mut stream, _| {
            let response = response.clone();
            async move {
                head_of(&mut stream).await;
                _ = stream.write_all(&response).await;
                _ = stream.shutdown().await;
                _ = stream.read_to_end(&mut Vec::new()).await;
            }
        })
        .await
    }

    pub(super) async fn doing<F: Future<Output = ()> + Send + 'static>(
        conduct: impl Fn(TcpStream, UnboundedSender<()>) -> F + Send + Sync + 'static,
    ) -> Self {
        Self::at(Ipv4Addr::LOCALHOST, Arc::new(move |stream, closed_tx| tokio::spawn(conduct(stream, closed_tx)))).await
    }

    /// Reads the head of a request, writes `begin`, and then waits for the other side to close.
    pub(super) async fn stalling(begin: &'static [u8]) -> Self {
        Self::doing(move |mut stream, closed_tx| async move {
            head_of(&mut stream).await;
            _ = stream.write_all(begin).await;
            until_closed(&mut stream).await;
            _ = closed_tx.send(());
        })
        .await
    }

    pub(super) fn url(&self, scheme: &str) -> String {
        format!("{scheme}://{}", self.address)
    }

    pub(super) fn http(&self) -> String {
        self.url("http")
    }

    pub(super) fn connections(&self) -> usize {
        self.seen.load(Ordering::SeqCst)
    }

    /// Waits for the first connection.
    pub(super) async fn is_reached(&self) {
        let reached = async {
            while self.connections() == 0 {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(TIMEOUT, reached).await.expect("a request");
    }

    /// Returns how many connections have closed since the test last waited for or counted them.
    pub(super) fn closed_now(&mut self) -> usize {
        std::iter::from_fn(|| self.closed.try_recv().ok()).count()
    }

    /// Waits until the other side has closed a connection.
    pub(super) async fn connection_is_closed(&mut self) {
        let closed = tokio::time::timeout(TIMEOUT, self.closed.recv()).await.expect("a connection that leaks");
        closed.expect("the server is there");
    }
}

pub(super) async fn head_of(stream: &mut (impl AsyncReadExt + Unpin)) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        match stream.read_u8().await {
            Ok(byte) => head.push(byte),
            Err(_) => break,
        }
    }
    String::from_utf8_lossy(&head).into_owned()
}

pub(super) async fn until_closed(stream: &mut TcpStream) {
    let mut bytes = [0; 1024];
    while stream.read(&mut bytes).await.is_ok_and(|count| count > 0) {}
}

pub(super) fn ok(body: &str) -> String {
    format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

/// The value of a header in the head of a request.
pub(super) fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    head.lines().filter_map(|line| line.split_once(": ")).find(|(own, _)| *own == name).map(|(_, value)| value)
}

/// Reads one request: its head and its body.
pub(super) async fn request_of(stream: &mut (impl AsyncReadExt + Unpin)) -> Option<(String, Vec<u8>)> {
    let head = head_of(stream).await;
    let length = header(&head, "content-length").map_or(0, |length| length.parse().expect("a number"));
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await.ok()?;
    (!head.is_empty()).then_some((head, body))
}

impl Server {
    /// Starts a server that answers each request with the output of `response`, and keeps connections open.
    pub(super) async fn serving(response: impl Fn(&str, &[u8]) -> Vec<u8> + Send + Sync + 'static) -> Self {
        let response = Arc::new(response);
        Self::doing(move |mut stream, closed_tx| {
            let response = Arc::clone(&response);
            async move {
                while let Some((head, body)) = request_of(&mut stream).await {
                    if stream.write_all(&response(&head, &body)).await.is_err() {
                        break;
                    }
                }
                _ = closed_tx.send(());
            }
        })
        .await
    }
}
