//! One PostgreSQL server for all tests of a run, in a temporary directory.
//!
//! `JOBQ_TEST_POSTGRES` names another server instead. Without the programs of PostgreSQL the tests are skipped.

use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::{Mutex, OnceLock};

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use crate::{ReservedPort, skip};

/// The URL of the server that all tests share.
pub fn url() -> &'static str {
    static SERVER: OnceLock<Server> = OnceLock::new();
    let server = SERVER.get_or_init(|| match std::env::var("JOBQ_TEST_POSTGRES") {
        Ok(url) => Server { url, directory: PathBuf::new(), process: None },
        Err(_) => Server::start(),
    });
    &server.url
}

/// Where the workers of this run keep their files: a directory that is deleted with the server.
pub fn worker_files() -> PathBuf {
    socket_directory(url()).unwrap_or_else(std::env::temp_dir).join("jobq-workers")
}

/// The directory of the server's socket, if `url` has one as its host.
pub fn socket_directory(url: &str) -> Option<PathBuf> {
    let host = percent_decode_str(url.split(['@', '/']).nth(3)?).decode_utf8().ok()?;
    Some(PathBuf::from(&*host)).filter(|directory| directory.is_absolute())
}

/// Percent-encodes a host or an option of a URL.
pub fn encode(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

/// Returns a command that runs `psql`.
pub fn psql() -> Command {
    // On Debian, the `psql` in the `PATH` is a Perl script that takes longer to start than most queries take to run.
    let beside_server = programs().map(|directory| directory.join("psql")).filter(|path| path.is_file());
    Command::new(beside_server.unwrap_or_else(|| "psql".into()))
}

/// A server in a temporary directory.
pub struct Server {
    url: String,
    directory: PathBuf,
    /// It ends when this process does.
    process: Option<Mutex<Process>>,
}

struct Process {
    /// Its input takes commands.
    shell: Child,
    replies: BufReader<ChildStdout>,
}

/// Initialises a server in the directory `$1` and runs it until the input ends, however this process ends. Then it carries out
/// commands, and answers each.
const RUN: &str = r#"
trap '' INT
if [ "$(id -u)" = 0 ]; then
  as="setpriv --reuid=postgres --regid=postgres --clear-groups"
  chown postgres "$1"
fi
start() {
  $as postgres -D data -k "$1" -c listen_addresses= -c fsync=off -c max_connections=300 $tls >>log 2>&1 &
  server=$!
  until $as pg_isready -q -h "$1" -p ${port:-5432}; do kill -0 $server || exit; sleep 0.05; done
}
# Few sessions for many clients, and another one for each transaction.
pool() {
  mkdir pool
  echo '"jobq" "secret"' >pool/users
  printf '%s\n' '[databases]' "* = host=$1" '[pgbouncer]' 'listen_addr =' "unix_socket_dir = $1/pool" "auth_type = $2" \
    "auth_file = $1/pool/users" 'pool_mode = transaction' 'default_pool_size = 3' 'server_round_robin = 1' >pool/ini
  [ -z "$as" ] || chown -R postgres pool
  $as pgbouncer pool/ini >>log 2>&1 &
  pooler=$!
  until $as pg_isready -q -h "$1/pool" -p 6432; do kill -0 $pooler || exit; sleep 0.05; done
}
cd "$1" || exit
$as initdb -D data -E UTF8 --locale=C.UTF-8 -A trust -U jobq --no-sync >log 2>&1 || exit
start "$1"
echo ready
while read -r command argument; do
  case $command in
    tls)
      kill -QUIT $server; wait $server
      port=$argument
      [ -z "$as" ] || chown postgres key
      chmod 600 key
      tls="-c ssl=on -c ssl_cert_file=$1/certificate -c ssl_key_file=$1/key -c listen_addresses=127.0.0.1 -c port=$port"
      start "$1" ;;
    standby)
      kill -TERM $server; wait $server
      $as touch data/standby.signal
      start "$1" ;;
    start) start "$1" ;;
    crash) kill -QUIT $server; wait $server ;;
    freeze) kill -STOP $server $(pgrep -P $server) ;;
    thaw) kill -CONT $server $(pgrep -P $server) ;;
    pool) pool "$1" "$argument" ;;
  esac
  echo ready
done
kill -CONT $server $(pgrep -P $server)
kill -QUIT $server
wait $server
[ -z "$pooler" ] || { kill -KILL $pooler; wait $pooler; }
rm -r "$1"
"#;

impl Server {
    /// Starts a server. Skips the test if PostgreSQL isn't installed.
    pub fn start() -> Self {
        let path = search_path();
        let directory = tempfile::Builder::new().prefix("jobq-pg-").tempdir().unwrap().keep();
        let mut shell = Command::new("sh")
            .args(["-c", RUN, "sh"])
            .arg(&directory)
            .env("PATH", path)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let replies = BufReader::new(shell.stdout.take().unwrap());
        let mut process = Process { shell, replies };
        let is_ready = process.is_ready();
        let url = format!("postgres://jobq@{}/postgres", encode(&directory.to_string_lossy()));
        let server = Self { url, directory, process: Some(Mutex::new(process)) };
        assert!(is_ready, "PostgreSQL did not start: {}", server.log());
        server
    }

    /// Starts PgBouncer in transaction mode in front of the server, and returns its URL. Skips the test if it isn't installed.
    pub fn pool(&self) -> String {
        self.pool_with("trust")
    }

    /// Like [`pool`](Self::pool), with this `auth_type`. The password is `secret`, and isn't in the URL.
    pub fn pool_with(&self, auth_type: &str) -> String {
        if Command::new("pgbouncer").arg("--version").env("PATH", search_path()).output().is_err() {
            skip("PgBouncer is not installed");
        }
        self.command(&format!("pool {auth_type}"));
        let directory = encode(&self.directory.join("pool").to_string_lossy());
        format!("postgres://jobq@{directory}:6432/postgres")
    }

    /// Starts the server anew with TLS, on a port of 127.0.0.1.
    pub fn listen_with(&self, certificate: &str, key: &str) -> u16 {
        std::fs::write(self.directory.join("certificate"), certificate).unwrap();
        std::fs::write(self.directory.join("key"), key).unwrap();
        let reserved = ReservedPort::any();
        let port = reserved.address().port();
        self.command(&format!("tls {port}"));
        port
    }

    /// Returns the path of a file in the server's data directory, such as `pg_hba.conf`.
    pub fn data_file(&self, name: &str) -> PathBuf {
        self.directory.join("data").join(name)
    }

    /// What the server has logged.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.directory.join("log")).unwrap_or_default()
    }

    /// Its URL, with a superuser and a Unix socket.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Carries out `start`, `crash` (as if its processes were killed), `freeze`, `thaw`, `standby` (restarts it as one) or `pool AUTH_TYPE`, and waits for it.
    pub fn command(&self, command: &str) {
        let mut process = self.process.as_ref().unwrap().lock().unwrap();
        writeln!(process.shell.stdin.as_mut().unwrap(), "{command}").unwrap();
        assert!(process.is_ready(), "PostgreSQL did not {command}");
    }
}

impl Process {
    fn is_ready(&mut self) -> bool {
        let mut reply = String::new();
        self.replies.read_line(&mut reply).unwrap();
        reply == "ready\n"
    }
}

/// The `PATH` for the server's programs.
fn search_path() -> std::ffi::OsString {
    let Some(programs) = programs() else { skip("PostgreSQL is not installed") };
    std::env::join_paths([programs, "/usr/sbin".into(), "/usr/bin".into(), "/bin".into()]).unwrap()
}

/// The directory of `initdb` and `postgres`: that of `JOBQ_PG_BIN`, or the newest of the Debian packages, or one of `PATH`.
fn programs() -> Option<PathBuf> {
    if let Some(directory) = std::env::var_os("JOBQ_PG_BIN") {
        return Some(directory.into());
    }
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let newest = versions.max_by_key(|version| version.file_name().to_string_lossy().parse::<u32>().unwrap_or(0));
    let has_both = |directory: &PathBuf| ["initdb", "postgres"].iter().all(|name| directory.join(name).is_file());
    let in_path = std::env::var_os("PATH").unwrap_or_default();
    newest.map(|version| version.path().join("bin")).into_iter().chain(std::env::split_paths(&in_path)).find(has_both)
}
