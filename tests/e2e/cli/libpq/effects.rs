//! The same URL gives `psql` and jobq the same session: on the same server, as the same role, and as well encrypted.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;

use jobq::queue::postgres::{PostgresUrl, connect};
use jobq_harness::postgres::{self, Server, encode};
use jobq_harness::{ReservedPort, TIMEOUT};
use rcgen::generate_simple_self_signed;
use tempfile::TempDir;
use tokio::time::timeout;

/// Describes the session that runs it.
const SESSION: &str = "SELECT concat_ws(' ', current_user, nullif(current_database(), 'postgres'),
    CASE WHEN pg_is_in_recovery() THEN 'standby' WHEN inet_client_addr() IS NULL THEN 'unix' WHEN ssl THEN 'tls'
      ELSE 'plain' END,
    CASE WHEN current_setting('application_name') NOT IN ('', 'psql', 'jobq') THEN current_setting('application_name') END,
    current_setting('test.mark', true))
  FROM pg_stat_ssl WHERE pid = pg_backend_pid()";

const ROLES: &str = r#"CREATE ROLE only_tls LOGIN; CREATE ROLE only_plain LOGIN; CREATE ROLE "name@project" LOGIN;
    CREATE ROLE guest LOGIN PASSWORD 'a:b@c+d'; CREATE ROLE doubtful LOGIN PASSWORD 'right';
    CREATE ROLE reader LOGIN; ALTER ROLE reader SET default_transaction_read_only = on"#;

const PG_HBA: &str = "local all all trust
hostnossl all only_tls all reject
hostssl all only_plain all reject
hostssl all doubtful all scram-sha-256
host all guest all scram-sha-256
host all all all trust
";

/// The session of a client that doesn't connect.
const FAILS: &str = "";

/// A URL, its variables as `NAME=value` words, and the session that both clients get. [`Servers::start`] defines the
/// names in braces.
const SAME: &[(&str, &str, &str)] = &[
    // The syntax of URLs.
    ("jobq@{tcp}/postgres", "", "jobq tls"),
    ("jobq@{dir}:{port}/postgres", "", "jobq unix"),
    ("{tcp}/postgres?user=name@project", "", "name@project tls"),
    ("name%40project@{tcp}/postgres", "", "name@project tls"),
    ("{tcp}/postgres?user=guest&password=a:b@c+d", "", "guest tls"),
    ("guest:a:b%40c+d@{tcp}/postgres", "", "guest tls"),
    ("127.0.0.1/a@b", "PGUSER=jobq PGPORT={port}", "jobq a@b tls"),
    ("reader@{closed}/none?host=127.0.0.1&port={port}&dbname=postgres&user=guest&user=jobq&", "", "jobq tls"),
    ("jobq@{tcp}/postgres?application_name=a+b%20c", "", "jobq tls a+b c"),
    ("jobq@{tcp}/postgres?options=-c%20test.mark%3Da%5C%20b", "", "jobq tls a b"),
    ("jobq@{tcp}/postgres?sslmode", "", FAILS),
    ("jobq@{tcp}/postgres?application_name=%00", "", FAILS),
    ("jobq@{tcp}/postgres?keepalives_retries=3", "", FAILS),
    // Variables.
    ("", "PGHOST=127.0.0.1 PGPORT={port} PGUSER=jobq PGDATABASE=a@b", "jobq a@b tls"),
    ("jobq@{tcp}/postgres", "PGAPPNAME=shop PGOPTIONS=-ctest.mark=x", "jobq tls shop x"),
    ("jobq@{tcp}/postgres?application_name=&options=", "PGAPPNAME=shop PGOPTIONS=-ctest.mark=x", "jobq tls"),
    ("jobq@{tcp}/postgres?hostaddr=", "PGHOSTADDR=wrong", "jobq tls"),
    ("guest@{tcp}/postgres", "PGPASSWORD=a:b@c+d", "guest tls"),
    ("guest@{tcp}/postgres?password=", "PGPASSWORD=a:b@c+d", FAILS),
    // Numbers.
    ("jobq@{tcp}/postgres?connect_timeout=0&tcp_user_timeout=0&keepalives=0", "", "jobq tls"),
    ("jobq@{tcp}/postgres?connect_timeout=-1&keepalives=-1", "", "jobq tls"),
    ("jobq@{tcp}/postgres?connect_timeout=5s", "", FAILS),
    ("jobq@{tcp}/postgres?connect_timeout=", "", FAILS),
    ("jobq@{tcp}/postgres?tcp_user_timeout=9999999999", "", FAILS),
    ("jobq@{tcp}/postgres?keepalives=on", "", FAILS),
    // TLS.
    ("jobq@{tcp}/postgres?sslmode=disable", "", "jobq plain"),
    ("jobq@{tcp}/postgres?sslmode=allow", "", "jobq plain"),
    ("only_tls@{tcp}/postgres?sslmode=allow", "", "only_tls tls"),
    ("only_tls@{tcp}/postgres?sslmode=disable", "", FAILS),
    ("only_plain@{tcp}/postgres", "", "only_plain plain"),
    ("only_plain@{tcp}/postgres?sslmode=prefer", "", "only_plain plain"),
    ("only_plain@{tcp}/postgres?sslmode=require", "", FAILS),
    ("only_plain@{tcp}/postgres?ssl=true", "", FAILS),
    ("only_plain@{tcp}/postgres", "PGREQUIRESSL=1", FAILS),
    ("jobq@{tcp}/postgres?ssl=true", "PGSSLMODE=disable", "jobq tls"),
    ("jobq@{tcp}/postgres?sslmode=disable&requiressl=1", "", "jobq tls"),
    ("jobq@{tcp}/postgres?ssl=true&sslmode=disable", "", "jobq plain"),
    ("jobq@{tcp}/postgres", "PGSSLMODE=disable PGREQUIRESSL=1", "jobq plain"),
    ("jobq@{tcp}/postgres?ssl=1", "", FAILS),
    ("jobq@{closed},{dir}:{port}/postgres?sslmode=require", "", "jobq unix"),
    ("guest:a:b%40c+d@{tcp}/postgres?channel_binding=require&sslmode=disable", "", FAILS),
    // Addresses.
    ("jobq@/postgres?hostaddr=127.0.0.1&port={port}", "", "jobq tls"),
    ("jobq@{dir}:{port}/postgres?hostaddr=127.0.0.1", "", "jobq tls"),
    ("jobq@localhost:{port}/postgres?hostaddr=127.0.0.1&sslmode=verify-full&sslrootcert={own}", "", "jobq tls"),
    ("jobq@{tcp}/postgres?sslmode=verify-full&sslrootcert={own}", "", FAILS),
    ("jobq@{closed},{dir}:{port}/postgres?hostaddr=127.0.0.1,", "", "jobq unix"),
    ("jobq@{tcp},{tcp}/postgres?hostaddr=127.0.0.1", "", FAILS),
    ("jobq@{tcp}/postgres?port={port},{port}", "", FAILS),
    // Several hosts.
    ("jobq@{closed},{tcp}/postgres", "", "jobq tls"),
    ("jobq@{closed},{tcp}/postgres?load_balance_hosts=sometimes", "", FAILS),
    ("guest:wrong@{tcp},{dir}:{port}/postgres", "", FAILS),
    ("jobq@{standby},{tcp}/postgres?target_session_attrs=any", "", "jobq standby"),
    ("jobq@{standby},{tcp}/postgres?target_session_attrs=read-write", "", "jobq tls"),
    ("jobq@{standby},{tcp}/postgres?target_session_attrs=primary", "", "jobq tls"),
    ("jobq@{tcp},{standby}/postgres?target_session_attrs=read-only", "", "jobq standby"),
    ("jobq@{tcp},{standby}/postgres", "PGTARGETSESSIONATTRS=standby", "jobq standby"),
    ("jobq@{tcp},{standby}/postgres?target_session_attrs=prefer-standby", "", "jobq standby"),
    ("jobq@{closed},{tcp}/postgres?target_session_attrs=prefer-standby", "", "jobq tls"),
    ("jobq@{tcp}/postgres?target_session_attrs=standby", "", FAILS),
    ("reader@{tcp}/postgres?target_session_attrs=primary", "", "reader tls"),
    ("reader@{tcp}/postgres?target_session_attrs=read-write", "", FAILS),
    // The password file, in which only `localhost` has the right password.
    ("guest@localhost:{port}/postgres?hostaddr=127.0.0.1", "PGPASSFILE={passwords}", "guest tls"),
    ("guest@{closed},localhost:{port}/postgres?passfile={passwords}", "", "guest tls"),
    ("guest@{tcp}/postgres?passfile={passwords}", "", FAILS),
    ("guest:wrong@localhost:{port}/postgres?passfile={passwords}", "", FAILS),
];

/// The differences that the manual lists: a URL, the session of `psql`, and that of jobq.
const STRICTER: &[(&str, &str, &str)] = &[
    ("jobq@{standby},{tcp}/postgres", "jobq standby", "jobq tls"),
    ("doubtful:wrong@{tcp}/postgres", "doubtful plain", FAILS),
    ("jobq@{tcp}/postgres?sslmode=prefer&sslrootcert={other}", "jobq plain", FAILS),
    ("jobq@{tcp}/postgres?sslrootcert={own}", "jobq tls", FAILS),
    ("jobq@{tcp}/postgres?sslmode=require&sslrootcert={own}.missing", "jobq tls", FAILS),
    ("jobq@{tcp}/postgres?sslmode=verify-full&sslrootcert={own}&ssl=true", "jobq tls", FAILS),
];

/// A primary with a certificate for `localhost`, a standby, and the files of their clients.
struct Servers {
    _servers: [Server; 2],
    _closed: ReservedPort,
    home: TempDir,
    names: Vec<(&'static str, String)>,
}

impl Servers {
    fn start() -> Self {
        let primary = Server::start();
        let setup = postgres::psql().args([primary.url(), "-c", ROLES, "-c", r#"CREATE DATABASE "a@b""#]).output();
        assert!(setup.unwrap().status.success());
        fs::write(primary.data_file("pg_hba.conf"), PG_HBA).unwrap();
        let own = generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let other = generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let port = primary.listen_with(&own.cert.pem(), &own.signing_key.serialize_pem());
        let standby = Server::start();
        standby.command("standby");
        let closed = ReservedPort::any();

        let home = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = home.path().join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
            path.display().to_string()
        };
        let directory = |server: &Server| encode(postgres::socket_directory(server.url()).unwrap().to_str().unwrap());
        let names = vec![
            ("{tcp}", format!("127.0.0.1:{port}")),
            ("{dir}", directory(&primary)),
            ("{port}", port.to_string()),
            ("{standby}", directory(&standby)),
            ("{closed}", closed.address().to_string()),
            ("{own}", file("own.pem", &own.cert.pem())),
            ("{other}", file("other.pem", &other.cert.pem())),
            ("{passwords}", file("passwords", "localhost:*:postgres:guest:a\\:b@c+d\r\n*:*:*:*:wrong\n")),
        ];
        Self { _servers: [primary, standby], _closed: closed, home, names }
    }

    /// Replaces the names in braces with addresses and paths.
    fn expand(&self, text: &str) -> String {
        self.names.iter().fold(text.to_owned(), |text, (name, value)| text.replace(name, value))
    }

    /// Returns the sessions of `psql` and of jobq, and the errors of those that failed.
    async fn sessions(&self, url: &str, variables: &str) -> ([String; 2], String) {
        let url = format!("postgres://{}", self.expand(url));
        let words = variables.split_whitespace().map(|word| word.split_once('=').unwrap());
        let mut variables: BTreeMap<&str, String> = words.map(|(name, value)| (name, self.expand(value))).collect();
        variables.insert("HOME", self.home.path().display().to_string());

        let mut psql = postgres::psql();
        psql.env_clear().envs(&variables).args([&url, "--no-password", "-XAt", "-c", SESSION]);
        let psql = psql.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let jobq = timeout(TIMEOUT, session_of_jobq(&url, &variables)).await.unwrap();
        let psql = psql.wait_with_output().unwrap();
        let errors = format!("{}{:?}", String::from_utf8_lossy(&psql.stderr), jobq.as_ref().err());
        ([String::from_utf8(psql.stdout).unwrap().trim_end().to_owned(), jobq.unwrap_or_default()], errors)
    }
}

async fn session_of_jobq(url: &str, variables: &BTreeMap<&str, String>) -> Result<String, String> {
    let url = PostgresUrl::with_environment(url, |name| variables.get(name).cloned());
    let client = connect(&url.map_err(|error| error.to_string())?).await.map_err(|error| error.to_string())?;
    Ok(client.query_one(SESSION, &[]).await.unwrap().get(0))
}

#[gate_test]
async fn a_url_gives_both_the_same_session_except_where_jobq_is_stricter() {
    let servers = Servers::start();
    let same = SAME.iter().map(|&(url, variables, session)| (url, variables, [session; 2]));
    let stricter = STRICTER.iter().map(|&(url, psql, jobq)| (url, "", [psql, jobq]));
    let mut wrong = Vec::new();
    for (url, variables, expected) in same.chain(stricter) {
        let (found, errors) = servers.sessions(url, variables).await;
        if found != expected {
            wrong.push(format!("{url} {variables}: {found:?} instead of {expected:?}; {errors}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");

    // `psql` can't be compared here, because it sets this option itself.
    let ([_, named], errors) = servers.sessions("jobq@{tcp}/postgres?fallback_application_name=shop", "").await;
    assert_eq!(named, "jobq tls shop", "{errors}");
}

#[gate_test]
async fn a_host_that_accepts_and_never_answers_is_passed_over() {
    let server = Server::start();
    let directory = encode(postgres::socket_directory(server.url()).unwrap().to_str().unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = listener.local_addr().unwrap();
    let variables = BTreeMap::new();
    let session = async |url: String| timeout(TIMEOUT, session_of_jobq(&url, &variables)).await.unwrap();

    let with_timeout = format!("postgres://jobq@{silent},{directory}/postgres?connect_timeout=10");
    let mut psql = postgres::psql().args([&with_timeout, "-c", "SELECT"]).stdout(Stdio::null()).spawn().unwrap();
    let (with_timeout, by_default, alone) = tokio::join!(
        session(with_timeout),
        session(format!("postgres://jobq@{silent},{directory}/postgres")),
        session(format!("postgres://jobq@{silent}/postgres?connect_timeout=1")),
    );
    assert!(psql.wait().unwrap().success());
    assert_eq!(with_timeout.unwrap(), "jobq unix");
    assert_eq!(by_default.unwrap(), "jobq unix");
    assert!(alone.unwrap_err().contains("no response within 1s"));
}
