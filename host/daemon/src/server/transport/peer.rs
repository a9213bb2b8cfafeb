//! Where a request comes from.

use std::net::IpAddr;

/// The client's IP address. The server stores it in the extensions of each request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer(pub(crate) IpAddr);
