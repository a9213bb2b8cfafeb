//! Commands reach a daemon through the proxy that curl would use.
//!
//! A loopback address always bypasses the proxy, so the URLs have the host `0.0.0.0`. It leads to this machine too, with
//! or without a proxy.

use std::fs;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};

use jobq_harness::{ReservedPort, eventually, needs_linux, skip};

use crate::project::{CommandOutput, Daemon, TestProject};
use crate::server::client::token;

const VARIABLES: [&str; 4] = ["http_proxy", "https_proxy", "all_proxy", "no_proxy"];

/// A daemon that requires the token `root`.
struct Site {
    project: TestProject,
    url: String,
    _daemon: Daemon,
}

impl Site {
    fn start(scheme: &str) -> Self {
        let tls = if scheme == "https" { "[server]\ntls = { cert = 'cert.pem', key = 'key.pem' }\n" } else { "" };
        let project = TestProject::new(&format!("{tls}{}", token("root", "'read'")));
        let made = rcgen::generate_simple_self_signed(["0.0.0.0".to_owned(), "127.0.0.1".to_owned()]).unwrap();
        fs::write(project.path("cert.pem"), made.cert.pem()).unwrap();
        fs::write(project.path("key.pem"), made.signing_key.serialize_pem()).unwrap();
        let mut daemon = project.daemon_with(&[("JOBQ_SERVER__LISTEN", "127.0.0.1:0")]);
        let ready = daemon.await_any_line("dashboard at ");
        let url = format!("{scheme}://0.0.0.0:{}", ready.rsplit(':').next().unwrap().trim());
        Self { project, url, _daemon: daemon }
    }

    /// Runs `command` with no other proxy variables than these.
    fn run(&self, mut command: Command, variables: &[(&str, &str)]) -> CommandOutput {
        for name in VARIABLES {
            command.env_remove(name).env_remove(name.to_uppercase());
        }
        command.env("JOBQ_TOKEN", "root").env("SSL_CERT_FILE", self.project.path("cert.pem"));
        command.envs(variables.iter().copied()).output().unwrap().into()
    }

    fn list(&self, variables: &[(&str, &str)]) -> CommandOutput {
        self.run(self.project.command(&["list", "--url", &self.url]), variables)
    }

    fn curl(&self, variables: &[(&str, &str)]) -> CommandOutput {
        if Command::new("curl").arg("--version").output().is_err() {
            skip("curl is not installed");
        }
        let mut curl = self.project.prepare(Command::new("curl"));
        curl.args(["--disable", "--fail", "--cacert", "cert.pem", &format!("{}/livez", self.url)]);
        self.run(curl, variables)
    }
}

/// A proxy that requires the user `ana` with the password `hunter2`.
struct Proxy {
    process: Child,
    port: ReservedPort,
}

impl Proxy {
    fn tinyproxy(project: &TestProject) -> Self {
        let port = ReservedPort::any();
        let settings = format!("Listen 127.0.0.1\nPort {}\nBasicAuth ana hunter2\n", port.address().port());
        fs::write(project.path("tinyproxy.conf"), settings).unwrap();
        let mut command = project.prepare(Command::new("tinyproxy"));
        Self::start(command.args(["-d", "-c", "tinyproxy.conf"]), port)
    }

    fn microsocks() -> Self {
        let port = ReservedPort::any();
        let number = port.address().port().to_string();
        Self::start(
            Command::new("microsocks").args(["-i", "127.0.0.1", "-p", &number, "-u", "ana", "-P", "hunter2"]),
            port,
        )
    }

    fn start(command: &mut Command, port: ReservedPort) -> Self {
        needs_linux("listening on a reserved port");
        let Ok(process) = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn() else {
            skip(&format!("{} is not installed", command.get_program().display()));
        };
        let proxy = Self { process, port };
        eventually("the proxy to listen", || TcpStream::connect(proxy.address()).ok());
        proxy
    }

    fn address(&self) -> SocketAddr {
        self.port.address()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

#[gate_test]
fn requests_pass_through_http_and_socks_proxies_with_their_password() {
    for scheme in ["http", "https"] {
        let site = Site::start(scheme);
        let tinyproxy = Proxy::tinyproxy(&site.project);
        let microsocks = Proxy::microsocks();
        for (protocol, proxy) in [("http", &tinyproxy), ("socks5", &microsocks), ("socks5h", &microsocks)] {
            let variable = format!("{}_PROXY", scheme.to_uppercase());
            let list =
                |password| site.list(&[(&variable, &format!("{protocol}://ana:{password}@{}", proxy.address()))]);
            let accepted = list("hunter%32");
            assert_eq!(accepted.code, 0, "{scheme} through {protocol}: {accepted:?}");

            let refused = list("hunter3");
            let name = format!("the proxy {protocol}://{} in {variable}", proxy.address());
            assert!(refused.code == 1 && refused.stderr.contains(&name), "{scheme} through {protocol}: {refused:?}");
            assert!(!refused.stderr.contains("hunter"), "{refused:?}");
        }
    }
}

#[gate_test]
fn the_variables_choose_the_same_proxy_as_for_curl() {
    let closed = ReservedPort::any();
    let broken = &*format!("http://{}", closed.address());
    for (scheme, other) in [("https", "http_proxy"), ("http", "https_proxy")] {
        let site = Site::start(scheme);
        let proxy = Proxy::tinyproxy(&site.project);
        let working = &*format!("ana:hunter2@{}", proxy.address());
        let lower = &*format!("{scheme}_proxy");
        let upper = &*lower.to_uppercase();
        for (variables, succeeds) in [
            (&[(lower, broken)][..], false),
            (&[(other, broken)], true),
            (&[("ALL_PROXY", broken)], false),
            (&[("all_proxy", working), ("ALL_PROXY", broken)], true),
            (&[(lower, working), (upper, broken), ("ALL_PROXY", broken)], true),
            (&[(lower, ""), ("ALL_PROXY", broken)], false),
            (&[(lower, broken), ("NO_PROXY", "*")], true),
            (&[(lower, broken), ("NO_PROXY", "other.test, 0.0.0.0")], true),
            (&[(lower, broken), ("NO_PROXY", "0.0.0.0/8")], true),
            (&[(lower, broken), ("no_proxy", "other.test"), ("NO_PROXY", "*")], false),
        ] {
            for output in [site.curl(variables), site.list(variables)] {
                assert_eq!(output.code == 0, succeeds, "{scheme} with {variables:?}: {output:?}");
            }
        }
    }
}

#[test]
fn a_remote_proxy_gets_neither_a_readable_token_nor_a_loopback_url() {
    let site = Site::start("http");
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    proxy.set_nonblocking(true).unwrap();
    let elsewhere = format!("http://0.0.0.0:{}", proxy.local_addr().unwrap().port());
    let variables = [("http_proxy", &*elsewhere)];

    let refused = site.list(&variables);
    assert!(refused.code == 2 && refused.stderr.contains("JOBQ_TOKEN would pass unencrypted"), "{refused:?}");
    assert!(refused.stderr.contains("add 0.0.0.0 to NO_PROXY"), "{refused:?}");

    let loopback = site.url.replace("0.0.0.0", "127.0.0.1");
    let direct = site.run(site.project.command(&["list", "--url", &loopback]), &variables);
    assert_eq!(direct.code, 0, "{direct:?}");
    assert_eq!(proxy.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}
