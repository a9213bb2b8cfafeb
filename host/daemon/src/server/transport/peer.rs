//! Where a request comes from.

use std::net::IpAddr;

/// The address of the client, as an extension of each request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer(pub(crate) IpAddr);
