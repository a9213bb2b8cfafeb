//! What jobq does with each of libpq's connection options.
//!
//! The names and variables are from "Parameter Key Words" and "Environment Variables" in the PostgreSQL 18 manual.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Support {
    /// It takes any text.
    Text,
    /// It takes a whole number.
    Integer,
    /// It takes one of these words.
    OneOf(&'static [&'static str]),
    /// It changes nothing that matters to a queue.
    Ignored,
    /// It isn't implemented, so only these values are accepted.
    Only(&'static [&'static str]),
}

use Support::{Ignored, Integer, OneOf, Only, Text};

pub(super) const SSL_MODES: &[&str] = &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

const TARGETS: &[&str] = &["any", "read-write", "read-only", "primary", "standby", "prefer-standby"];

/// Each option, the environment variable that supplies it if the URL doesn't, and how it is handled. `pgbouncer` is
/// jobq's own. `ssl` and `requiressl` aren't listed, because they are other ways to set `sslmode`.
pub(super) const OPTIONS: &[(&str, Option<&str>, Support)] = &[
    ("application_name", Some("PGAPPNAME"), Text),
    ("channel_binding", Some("PGCHANNELBINDING"), OneOf(&["disable", "prefer", "require"])),
    ("client_encoding", None, Ignored),
    ("connect_timeout", Some("PGCONNECT_TIMEOUT"), Integer),
    ("dbname", Some("PGDATABASE"), Text),
    ("fallback_application_name", None, Text),
    ("gssdelegation", None, Ignored),
    ("gssencmode", Some("PGGSSENCMODE"), Only(&["disable", "prefer"])),
    ("gsslib", None, Ignored),
    ("host", Some("PGHOST"), Text),
    ("hostaddr", Some("PGHOSTADDR"), Text),
    ("keepalives", None, Integer),
    ("keepalives_count", None, Integer),
    ("keepalives_idle", None, Integer),
    ("keepalives_interval", None, Integer),
    ("krbsrvname", None, Ignored),
    ("load_balance_hosts", Some("PGLOADBALANCEHOSTS"), OneOf(&["disable", "random"])),
    ("max_protocol_version", None, Ignored),
    ("min_protocol_version", Some("PGMINPROTOCOLVERSION"), Only(&["3.0"])),
    ("oauth_client_id", None, Only(&[])),
    ("oauth_client_secret", None, Only(&[])),
    ("oauth_issuer", None, Only(&[])),
    ("oauth_scope", None, Only(&[])),
    ("options", Some("PGOPTIONS"), Text),
    ("passfile", Some("PGPASSFILE"), Text),
    ("password", Some("PGPASSWORD"), Text),
    ("pgbouncer", None, OneOf(&["true", "false"])),
    ("port", Some("PGPORT"), Text),
    ("replication", None, Only(&["0", "false", "no", "off"])),
    ("require_auth", Some("PGREQUIREAUTH"), Only(&[])),
    ("requirepeer", Some("PGREQUIREPEER"), Only(&[])),
    ("scram_client_key", None, Only(&[])),
    ("scram_server_key", None, Only(&[])),
    // A service file could set any other option, so ignoring it wouldn't be safe.
    ("service", Some("PGSERVICE"), Only(&[])),
    ("ssl_max_protocol_version", Some("PGSSLMAXPROTOCOLVERSION"), Only(&["TLSv1.3"])),
    ("ssl_min_protocol_version", Some("PGSSLMINPROTOCOLVERSION"), Only(&["TLSv1", "TLSv1.1", "TLSv1.2"])),
    ("sslcert", Some("PGSSLCERT"), Text),
    ("sslcertmode", Some("PGSSLCERTMODE"), Only(&["allow", "disable"])),
    ("sslcompression", None, Ignored),
    ("sslcrl", Some("PGSSLCRL"), Only(&[])),
    ("sslcrldir", Some("PGSSLCRLDIR"), Only(&[])),
    ("sslkey", Some("PGSSLKEY"), Text),
    ("sslkeylogfile", None, Only(&[])),
    ("sslmode", Some("PGSSLMODE"), OneOf(SSL_MODES)),
    ("sslnegotiation", Some("PGSSLNEGOTIATION"), OneOf(&["postgres", "direct"])),
    ("sslpassword", None, Only(&[])),
    ("sslrootcert", Some("PGSSLROOTCERT"), Text),
    ("sslsni", Some("PGSSLSNI"), Only(&["1"])),
    ("target_session_attrs", Some("PGTARGETSESSIONATTRS"), OneOf(TARGETS)),
    ("tcp_user_timeout", None, Integer),
    ("user", Some("PGUSER"), Text),
];
