//! Opens a `CONNECT` tunnel through a proxy, for HTTPS. Plain HTTP needs no tunnel, because the proxy gets the absolute
//! URL.

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::errors::{Failure, SendError};
use crate::grants::origin::{HttpProxy, Origin};
use crate::imports::network::TcpStream;

/// The maximum size in bytes of the response to CONNECT.
const MAX_HEAD: usize = 8 << 10;

/// Asks the proxy at the other end of `tcp` for a tunnel to `origin`.
pub(super) async fn tunnel(tcp: &mut TcpStream, proxy: &HttpProxy, origin: &Origin) -> Result<(), SendError> {
    let failed = |reason: &dyn std::fmt::Display| {
        SendError::new(Failure::Unavailable, format!("the proxy {proxy} did not open a tunnel to {origin}: {reason}"))
    };
    let target = format!("{}:{}", origin.host, origin.port);
    let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n\r\n");
    tcp.write_all(request.as_bytes()).await.map_err(|error| failed(&error))?;

    let mut head = Vec::new();
    // Read one byte at a time, because anything after the head belongs to the tunnel.
    while !head.ends_with(b"\r\n\r\n") {
        if head.len() == MAX_HEAD {
            return Err(failed(&"its response is too long"));
        }
        head.push(tcp.read_u8().await.map_err(|_| failed(&"it closed the connection"))?);
    }

    let head = String::from_utf8_lossy(&head);
    let line = head.lines().next().unwrap_or_default();
    match line.strip_prefix("HTTP/1.").and_then(|rest| rest.get(2..)) {
        Some(status) if status.starts_with('2') => Ok(()),
        Some(status) => Err(failed(&format_args!("it responded with {}", status.escape_default()))),
        None => Err(failed(&"its response is not HTTP")),
    }
}
