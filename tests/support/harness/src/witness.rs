//! A listener for requests that must be denied.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener};

/// Stands in for a server that a guest must not reach, so that a broken guard does no harm.
pub struct Witness(TcpListener);

impl Witness {
    /// Listens on a free port of 127.0.0.1.
    pub fn listen() -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        listener.set_nonblocking(true).unwrap();
        Self(listener)
    }

    /// Returns the origin `http://127.0.0.1:PORT`.
    pub fn origin(&self) -> String {
        format!("http://{}", self.0.local_addr().unwrap())
    }

    /// Panics if anyone has connected.
    #[track_caller]
    pub fn assert_saw_nothing(&self) {
        let accepted = self.0.accept();
        assert!(accepted.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock), "{accepted:?}");
    }
}
