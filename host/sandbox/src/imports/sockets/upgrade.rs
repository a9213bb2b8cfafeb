//! `jobq:handler/tls`: upgrades an open connection to TLS.
//!
//! The guest chooses when the handshake starts and which authorities to trust. It can't skip verification, or have the
//! server verified as a host that isn't granted.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::client::TlsStream;
use wasmtime_wasi::p2::Pollable as _;

use super::Sockets;
use super::connect::TIMEOUT;
use super::connection::{Connection, Writer};
use super::socket::connection_of;
use super::transport::Transport;
use crate::bindings::jobq::handler::tls::{self, Options, TlsError};
use crate::grants::origin::Host;
use crate::grants::tcp::TcpGrant;
use crate::imports::network::{Protocol, TcpStream, TlsFailure, TrustedRoots};

impl tls::Host for crate::attempt::state::Host {
    async fn start(&mut self, ends: tls::Connection, options: Options) -> wasmtime::Result<Result<(), TlsError>> {
        let call = self.begin_call("jobq:handler/tls#start");
        call.run(self.sockets().start_tls(&ends, options)).await
    }

    async fn system_roots(&mut self) -> wasmtime::Result<Result<Vec<Vec<u8>>, String>> {
        Ok(self.sockets().gate.shared.network.system_roots().await)
    }
}

impl Sockets<'_> {
    async fn start_tls(&mut self, ends: &tls::Connection, options: Options) -> Result<(), TlsError> {
        let ip = ends.remote_address.parse().map_err(|_| invalid("the remote address must be an IP address"))?;
        let remote = SocketAddr::new(ip, ends.remote_port);
        let connection = self.find_connection(ends.local_port, remote)?;

        let upgraded = self.upgrade(&connection, remote, options).await;
        if upgraded.is_err() {
            // A guest that ignores the error must not go on to send its password in plaintext.
            connection.lock().abort();
        }
        upgraded
    }

    /// Returns the certificate of the server as DER, if the connection is open and encrypted.
    pub(in crate::imports) fn peer_certificate(&mut self, local_port: u16, remote: SocketAddr) -> Option<Vec<u8>> {
        self.find_connection(local_port, remote).ok()?.lock().peer_certificate()
    }

    fn find_connection(&mut self, local_port: u16, remote: SocketAddr) -> Result<Arc<Mutex<Connection>>, TlsError> {
        let mut connections = self.inner.table.iter_mut().filter_map(|resource| connection_of(resource));
        match connections.find(|connection| connection.lock().is_between(local_port, remote)) {
            Some(connection) => Ok(Arc::clone(connection)),
            None => Err(invalid(format!("no connection from port {local_port} to {remote} is open"))),
        }
    }

    async fn upgrade(
        &mut self,
        connection: &Arc<Mutex<Connection>>,
        remote: SocketAddr,
        options: Options,
    ) -> Result<(), TlsError> {
        let end = Instant::now() + TIMEOUT;
        let peer = connection.lock().peer.clone();
        if connection.lock().is_upgraded {
            return Err(invalid(format!("the connection to {peer} has already been upgraded to TLS")));
        }
        let host = self.host_to_verify(&peer, remote, options.server_name.as_deref())?;
        let roots = options.trusted_roots.as_deref().map(TrustedRoots::parse).transpose().map_err(invalid)?;

        let flushed = timeout_at(end, Writer::of(connection).ready()).await;
        flushed.map_err(|_| failed(&TlsFailure::Timeout, &host))?;

        let transport = connection.lock().take_transport().map_err(|failure| failed(&failure, &host))?;
        let stream = self.secure(transport, &host, roots.as_ref(), end).await;
        let stream = stream.map_err(|failure| failed(&failure, &host))?;
        connection.lock().finish_upgrade(stream, roots.map_or(0, |roots| roots.bytes()));
        Ok(())
    }

    /// Returns the host that the server's certificate must be valid for. `peer` is the grant that allowed the connection.
    fn host_to_verify(&self, peer: &TcpGrant, remote: SocketAddr, server_name: Option<&str>) -> Result<Host, TlsError> {
        let Some(name) = server_name else { return Ok(peer.host.clone()) };
        let host = name.parse::<IpAddr>().map(Host::Address).or_else(|_| Host::parse(name));
        let host = host.map_err(|_| invalid("the server name must be a host name or an IP address"))?;
        if host == peer.host {
            return Ok(host);
        }

        // The server has already been told the other name, and may have chosen its certificate and its service by it.
        if peer.tls {
            let plain = TcpGrant { tls: false, ..peer.clone() };
            return Err(invalid(format!(
                "the server name is {host}, but the connection was encrypted for {peer}; to choose the name when \
                 upgrading, grant \"{plain}\" without /tls"
            )));
        }
        self.gate.policy.check_server_name(&host, remote).map_err(invalid)?;
        Ok(host)
    }

    /// Performs the handshake, unless a `/tls` grant has already done so.
    async fn secure(
        &mut self,
        transport: Transport,
        host: &Host,
        roots: Option<&TrustedRoots>,
        end: Instant,
    ) -> Result<TlsStream<TcpStream>, TlsFailure> {
        match (transport, roots) {
            (Transport::Plain(tcp), None) => self.gate.shared.network.secure(Protocol::Other, host, tcp, end).await,
            (Transport::Plain(tcp), Some(roots)) => roots.handshake(host, tcp, end).await,
            (Transport::Tls(stream), None) => Ok(*stream),
            (Transport::Tls(stream), Some(roots)) => roots.verify(host, &stream).map(|()| *stream),
            (Transport::Taken, _) => Err(TlsFailure::Protocol("the connection is closed".to_owned())),
        }
    }
}

fn invalid(reason: impl ToString) -> TlsError {
    TlsError::Invalid(reason.to_string())
}

fn failed(failure: &TlsFailure, host: &Host) -> TlsError {
    let message = failure.about(host);
    match failure {
        TlsFailure::Name => TlsError::Invalid(message),
        TlsFailure::Authorities(_) | TlsFailure::Certificate(_) => TlsError::Certificate(message),
        TlsFailure::Timeout | TlsFailure::Protocol(_) => TlsError::Handshake(message),
    }
}
