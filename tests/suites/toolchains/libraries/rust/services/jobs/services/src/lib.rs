//! Crates that jobs commonly use, against real servers. Each check is a job type, and `checks.toml` has its result.

mod databases;
mod documents;
mod logs;
mod network;

use std::collections::HashMap;

use jobq_guest::Result;
use serde::Deserialize;

const USER: &str = "shop";
const PASSWORD: &str = "correct horse battery";

#[derive(Deserialize)]
struct Check {
    servers: HashMap<String, String>,
    dir: String,
    run: String,
}

impl Check {
    /// Returns a server's `host:port`.
    fn address(&self, server: &str) -> &str {
        self.servers[server].split_once("://").expect("a URL has a scheme").1
    }

    fn host_and_port(&self, server: &str) -> (&str, u16) {
        let (host, port) = self.address(server).split_once(':').expect("the URL has a port");
        (host, port.parse().expect("the port is a number"))
    }
}

fn block_on<T>(future: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(future)
}

jobq_guest::handler! {
    "postgres" => databases::postgres,
    "postgres_untrusted" => databases::postgres_untrusted,
    "postgres_other_name" => databases::postgres_other_name,
    "postgres_name_not_granted" => databases::postgres_name_not_granted,
    "tokio_postgres" => databases::tokio_postgres,
    "mysql_async" => databases::mysql_async,
    "sqlx" => databases::sqlx,
    "sqlx_by_name" => databases::sqlx_by_name,
    "redis" => databases::redis,
    "lettre" => network::lettre,
    "ureq" => network::ureq,
    "ureq_global_timeout" => network::ureq_global_timeout,
    "wstd" => network::wstd,
    "start_tls" => network::start_tls,
    "start_tls_with_tokio" => network::start_tls_with_tokio,
    "system_roots" => network::system_roots,
    "rust_xlsxwriter" => documents::rust_xlsxwriter,
    "jsonwebtoken" => documents::jsonwebtoken,
    "tracing" => logs::tracing,
    "tracing_subscriber" => logs::tracing_subscriber,
    "tracing_subscriber_init" => logs::tracing_subscriber_init,
}
