//! A TCP connection.
//!
//! In WebAssembly, `std::net` works only for the target wasm32-wasip2. This plugin is built for wasm32-wasip1 too, so it calls
//! `wasi:sockets` itself.

use std::io::{Read, Write};

/// A connection that can be upgraded to TLS.
pub(crate) trait Transport: Read + Write {
    /// Performs the handshake, and verifies that the server is `host`. After an error, the connection is closed.
    fn start_tls(&mut self, host: &str) -> Result<(), String>;
}

/// Only the sandbox has TLS.
#[cfg(not(target_arch = "wasm32"))]
impl Transport for std::net::TcpStream {
    fn start_tls(&mut self, _: &str) -> Result<(), String> {
        Err("this build has no TLS".to_owned())
    }
}

#[cfg(not(target_arch = "wasm32"))]
pub(crate) fn connect(host: &str, port: u16) -> std::io::Result<std::net::TcpStream> {
    std::net::TcpStream::connect((host, port))
}

#[cfg(target_arch = "wasm32")]
pub(crate) use wasi::connect;

#[cfg(target_arch = "wasm32")]
mod wasi {
    use std::io::{self, ErrorKind, Read, Write};
    use std::net::{IpAddr, SocketAddr};

    use jobq_guest::__private::bindings::jobq::handler::tls::{self, TlsError};
    use wasip2::io::streams::{InputStream, OutputStream, StreamError};
    use wasip2::sockets::instance_network::instance_network;
    use wasip2::sockets::ip_name_lookup::resolve_addresses;
    use wasip2::sockets::network::{
        ErrorCode, IpAddress, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, Ipv6SocketAddress,
    };
    use wasip2::sockets::tcp::TcpSocket;
    use wasip2::sockets::tcp_create_socket::create_tcp_socket;

    /// The most bytes that `blocking-write-and-flush` accepts in one call.
    const MAX_WRITE: usize = 4096;

    /// The order of the fields matters, because WASI requires the streams to be dropped before their socket.
    pub(crate) struct Connection {
        input: InputStream,
        output: OutputStream,
        socket: TcpSocket,
    }

    /// Tries the addresses of `host` one after the other.
    pub(crate) fn connect(host: &str, port: u16) -> io::Result<Connection> {
        let mut last_error = ErrorCode::NameUnresolvable;
        for address in resolve(host).map_err(socket_error)? {
            match open(address, port) {
                Ok(connection) => return Ok(connection),
                Err(error) => last_error = error,
            }
        }
        Err(socket_error(last_error))
    }

    fn resolve(host: &str) -> Result<Vec<IpAddress>, ErrorCode> {
        let found = resolve_addresses(&instance_network(), host)?;
        let mut addresses = Vec::new();
        loop {
            match found.resolve_next_address() {
                Ok(Some(address)) => addresses.push(address),
                Ok(None) => return Ok(addresses),
                Err(ErrorCode::WouldBlock) => found.subscribe().block(),
                Err(error) => return Err(error),
            }
        }
    }

    fn open(address: IpAddress, port: u16) -> Result<Connection, ErrorCode> {
        let (family, address) = match address {
            IpAddress::Ipv4(address) => {
                (IpAddressFamily::Ipv4, IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address }))
            }
            IpAddress::Ipv6(address) => {
                let address = Ipv6SocketAddress { port, flow_info: 0, address, scope_id: 0 };
                (IpAddressFamily::Ipv6, IpSocketAddress::Ipv6(address))
            }
        };
        let socket = create_tcp_socket(family)?;
        socket.start_connect(&instance_network(), address)?;
        loop {
            match socket.finish_connect() {
                Ok((input, output)) => return Ok(Connection { input, output, socket }),
                Err(ErrorCode::WouldBlock) => socket.subscribe().block(),
                Err(error) => return Err(error),
            }
        }
    }

    fn socket_error(error: ErrorCode) -> io::Error {
        let kind = match error {
            ErrorCode::AccessDenied => ErrorKind::PermissionDenied,
            ErrorCode::ConnectionRefused => ErrorKind::ConnectionRefused,
            ErrorCode::ConnectionAborted => ErrorKind::ConnectionAborted,
            ErrorCode::RemoteUnreachable => ErrorKind::HostUnreachable,
            ErrorCode::Timeout => ErrorKind::TimedOut,
            other => return io::Error::other(other.name().replace('-', " ")),
        };
        kind.into()
    }

    fn stream_error(error: StreamError) -> io::Error {
        match error {
            StreamError::Closed => ErrorKind::ConnectionReset.into(),
            StreamError::LastOperationFailed(error) => io::Error::other(error.to_debug_string()),
        }
    }

    fn to_std(address: IpSocketAddress) -> SocketAddr {
        match address {
            IpSocketAddress::Ipv4(it) => SocketAddr::new(IpAddr::from(<[u8; 4]>::from(it.address)), it.port),
            IpSocketAddress::Ipv6(it) => SocketAddr::new(IpAddr::from(<[u16; 8]>::from(it.address)), it.port),
        }
    }

    impl super::Transport for Connection {
        fn start_tls(&mut self, host: &str) -> Result<(), String> {
            let end = |address: Result<_, _>| address.map(to_std).map_err(|error| socket_error(error).to_string());
            let local = end(self.socket.local_address())?;
            let remote = end(self.socket.remote_address())?;
            let ends = tls::Connection {
                local_port: local.port(),
                remote_address: remote.ip().to_string(),
                remote_port: remote.port(),
            };
            let options = tls::Options { server_name: Some(host.to_owned()), trusted_roots: None };
            tls::start(&ends, &options).map_err(|error| match error {
                TlsError::Invalid(reason) | TlsError::Certificate(reason) | TlsError::Handshake(reason) => reason,
            })
        }
    }

    impl Read for Connection {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            match self.input.blocking_read(buffer.len() as u64) {
                Ok(bytes) => {
                    buffer[..bytes.len()].copy_from_slice(&bytes);
                    Ok(bytes.len())
                }
                Err(StreamError::Closed) => Ok(0),
                Err(error) => Err(stream_error(error)),
            }
        }
    }

    impl Write for Connection {
        fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
            let chunk = &buffer[..buffer.len().min(MAX_WRITE)];
            self.output.blocking_write_and_flush(chunk).map_err(stream_error)?;
            Ok(chunk.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }
}
