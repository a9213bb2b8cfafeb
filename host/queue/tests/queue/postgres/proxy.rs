//! A proxy that counts requests, and can cut a connection to the server or make it go silent.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

use jobq_harness::postgres;

/// The message that asks for a commit.
const COMMIT: &[u8] = b"Q\0\0\0\x0bCOMMIT\0";

/// The message that runs a prepared statement.
const EXECUTE: &[u8] = b"E\0\0\0\x09\0\0\0\0\0";

/// Where a commit is interrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
    /// The connection is lost before the commit reaches the server.
    Request,
    /// The server commits, and the connection is lost before its response arrives.
    Reply,
    /// The commit never reaches the server, and the connection stays open.
    Silence,
}

#[derive(Default)]
struct State {
    cut: Mutex<Option<Cut>>,
    /// For each connection, whether its traffic is dropped.
    is_silent: Mutex<Vec<Arc<AtomicBool>>>,
    is_next_silent: AtomicBool,
    statements: AtomicUsize,
}

/// Forwards connections from its own Unix socket to the server's, until this process ends.
pub(super) struct Proxy {
    directory: tempfile::TempDir,
    state: Arc<State>,
}

impl Proxy {
    /// Starts a proxy for the server at `url`, whose host must be the directory of the server's socket.
    pub(super) fn start(url: &str) -> Self {
        let server = postgres::socket_directory(url).unwrap().join(".s.PGSQL.5432");
        let directory = tempfile::tempdir().unwrap();
        let listener = UnixListener::bind(directory.path().join(".s.PGSQL.5432")).unwrap();
        let state = Arc::<State>::default();
        let shared = state.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let Ok(server) = UnixStream::connect(&server) else { continue };
                serve(client, server, shared.clone());
            }
        });
        Self { directory, state }
    }

    pub(super) fn url(&self) -> String {
        format!("postgres://jobq@{}/postgres", postgres::encode(&self.directory.path().to_string_lossy()))
    }

    /// Cuts the connection of the next commit.
    pub(super) fn cut_next(&self, cut: Cut) {
        *self.state.cut.lock().unwrap() = Some(cut);
    }

    /// Returns whether the requested cut has happened.
    pub(super) fn has_cut(&self) -> bool {
        self.state.cut.lock().unwrap().is_none()
    }

    /// Drops all further traffic of the open connections, without closing them.
    pub(super) fn silence_all(&self) {
        for is_silent in self.state.is_silent.lock().unwrap().iter() {
            is_silent.store(true, Ordering::SeqCst);
        }
    }

    /// Makes the next connection silent from its start.
    pub(super) fn silence_next(&self) {
        self.state.is_next_silent.store(true, Ordering::SeqCst);
    }

    /// Returns how many prepared statements the clients have run. Each costs at most one round trip.
    pub(super) fn statements(&self) -> usize {
        self.state.statements.load(Ordering::SeqCst)
    }
}

fn serve(client: UnixStream, server: UnixStream, state: Arc<State>) {
    let is_silent = Arc::new(AtomicBool::new(state.is_next_silent.swap(false, Ordering::SeqCst)));
    state.is_silent.lock().unwrap().push(is_silent.clone());
    let is_cut = Arc::<AtomicBool>::default();
    let requests = (client.try_clone().unwrap(), server.try_clone().unwrap());
    let replies = (server, client);
    let before_reply = is_cut.clone();
    let are_replies_silent = is_silent.clone();
    thread::spawn(move || {
        forward(requests, &is_silent, |bytes| {
            let statements = bytes.windows(EXECUTE.len()).filter(|window| *window == EXECUTE).count();
            state.statements.fetch_add(statements, Ordering::SeqCst);
            let cut = if bytes.ends_with(COMMIT) { state.cut.lock().unwrap().take() } else { None };
            is_cut.store(cut == Some(Cut::Reply), Ordering::SeqCst);
            is_silent.fetch_or(cut == Some(Cut::Silence), Ordering::SeqCst);
            cut != Some(Cut::Request)
        });
    });
    thread::spawn(move || forward(replies, &are_replies_silent, |_| !before_reply.load(Ordering::SeqCst)));
}

/// Forwards bytes until `may_pass` returns `false`, and then closes both sockets. Once `is_silent` is set, neither
/// side learns anything more about the other, not even that it has disconnected.
fn forward((mut from, mut to): (UnixStream, UnixStream), is_silent: &AtomicBool, may_pass: impl Fn(&[u8]) -> bool) {
    let mut buffer = vec![0; 1 << 16];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        if !may_pass(&buffer[..length]) {
            break;
        }
        if !is_silent.load(Ordering::SeqCst) && to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
    if is_silent.load(Ordering::SeqCst) {
        std::mem::forget(to);
    } else {
        _ = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
    }
}
