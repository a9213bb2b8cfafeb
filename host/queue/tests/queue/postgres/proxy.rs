//! A proxy that can cut a connection to the server during a commit.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

use jobq_harness::postgres;

/// The message that asks for a commit.
const COMMIT: &[u8] = b"Q\0\0\0\x0bCOMMIT\0";

/// Where a commit is interrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
    /// The connection is lost before the commit reaches the server.
    Request,
    /// The server commits, and the connection is lost before its response arrives.
    Reply,
}

/// Forwards connections from its own Unix socket to the server's, until this process ends.
pub(super) struct Proxy {
    directory: tempfile::TempDir,
    cut: Arc<Mutex<Option<Cut>>>,
}

impl Proxy {
    /// Starts a proxy for the server at `url`, whose host must be the directory of the server's socket.
    pub(super) fn start(url: &str) -> Self {
        let server = postgres::socket_directory(url).unwrap().join(".s.PGSQL.5432");
        let directory = tempfile::tempdir().unwrap();
        let listener = UnixListener::bind(directory.path().join(".s.PGSQL.5432")).unwrap();
        let cut = Arc::<Mutex<Option<Cut>>>::default();
        let next = cut.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let Ok(server) = UnixStream::connect(&server) else { continue };
                serve(client, server, &next);
            }
        });
        Self { directory, cut }
    }

    pub(super) fn url(&self) -> String {
        format!("postgres://jobq@{}/postgres", postgres::encode(&self.directory.path().to_string_lossy()))
    }

    /// Cuts the connection of the next commit.
    pub(super) fn cut_next(&self, cut: Cut) {
        *self.cut.lock().unwrap() = Some(cut);
    }

    /// Returns whether the requested cut has happened.
    pub(super) fn has_cut(&self) -> bool {
        self.cut.lock().unwrap().is_none()
    }
}

fn serve(client: UnixStream, server: UnixStream, next: &Arc<Mutex<Option<Cut>>>) {
    let next = next.clone();
    let is_cut = Arc::<AtomicBool>::default();
    let requests = (client.try_clone().unwrap(), server.try_clone().unwrap());
    let replies = (server, client);
    let before_reply = is_cut.clone();
    thread::spawn(move || {
        forward(requests, |bytes| {
            let cut = if bytes.ends_with(COMMIT) { next.lock().unwrap().take() } else { None };
            is_cut.store(cut == Some(Cut::Reply), Ordering::SeqCst);
            cut != Some(Cut::Request)
        });
    });
    thread::spawn(move || forward(replies, |_| !before_reply.load(Ordering::SeqCst)));
}

/// Forwards bytes until `may_pass` returns `false`, and then closes both sockets.
fn forward((mut from, mut to): (UnixStream, UnixStream), may_pass: impl Fn(&[u8]) -> bool) {
    let mut buffer = vec![0; 1 << 16];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        if !may_pass(&buffer[..length]) || to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    _ = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
}
