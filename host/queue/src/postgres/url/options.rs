//! What jobq does with each of libpq's connection options.
//!
//! The names and variables are from "Parameter Key Words" and "Environment Variables" in the PostgreSQL 18 manual.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Support {
    /// The driver implements it.
    Driver,
    /// jobq interprets it.
    Own,
    /// It changes nothing that matters to a queue.
    Ignored,
    /// It isn't implemented, so only these values are accepted.
    Only(&'static [&'static str]),
}

use Support::{Driver, Ignored, Only, Own};

/// Each option, the environment variable that supplies it if the URL doesn't, and how it is handled.
pub(super) const OPTIONS: &[(&str, Option<&str>, Support)] = &[
    ("application_name", Some("PGAPPNAME"), Driver),
    ("channel_binding", Some("PGCHANNELBINDING"), Driver),
    ("client_encoding", None, Ignored),
    ("connect_timeout", Some("PGCONNECT_TIMEOUT"), Driver),
    ("dbname", Some("PGDATABASE"), Driver),
    ("fallback_application_name", None, Ignored),
    ("gssdelegation", None, Ignored),
    ("gssencmode", Some("PGGSSENCMODE"), Only(&["disable", "prefer"])),
    ("gsslib", None, Ignored),
    ("host", Some("PGHOST"), Driver),
    ("hostaddr", Some("PGHOSTADDR"), Driver),
    ("keepalives", None, Driver),
    ("keepalives_count", None, Own),
    ("keepalives_idle", None, Driver),
    ("keepalives_interval", None, Driver),
    ("keepalives_retries", None, Driver),
    ("krbsrvname", None, Ignored),
    ("load_balance_hosts", Some("PGLOADBALANCEHOSTS"), Driver),
    ("max_protocol_version", None, Ignored),
    ("min_protocol_version", Some("PGMINPROTOCOLVERSION"), Only(&["3.0"])),
    ("oauth_client_id", None, Only(&[])),
    ("oauth_client_secret", None, Only(&[])),
    ("oauth_issuer", None, Only(&[])),
    ("oauth_scope", None, Only(&[])),
    ("options", Some("PGOPTIONS"), Driver),
    ("passfile", Some("PGPASSFILE"), Own),
    ("password", Some("PGPASSWORD"), Driver),
    ("pgbouncer", None, Own),
    ("port", Some("PGPORT"), Driver),
    ("replication", None, Only(&["0", "false", "no", "off"])),
    ("require_auth", Some("PGREQUIREAUTH"), Only(&[])),
    ("requirepeer", Some("PGREQUIREPEER"), Only(&[])),
    ("requiressl", Some("PGREQUIRESSL"), Own),
    ("scram_client_key", None, Only(&[])),
    ("scram_server_key", None, Only(&[])),
    // A service file could set any other option, so ignoring it wouldn't be safe.
    ("service", Some("PGSERVICE"), Only(&[])),
    ("ssl", None, Own),
    ("ssl_max_protocol_version", Some("PGSSLMAXPROTOCOLVERSION"), Only(&["TLSv1.3"])),
    ("ssl_min_protocol_version", Some("PGSSLMINPROTOCOLVERSION"), Only(&["TLSv1", "TLSv1.1", "TLSv1.2"])),
    ("sslcert", Some("PGSSLCERT"), Own),
    ("sslcertmode", Some("PGSSLCERTMODE"), Only(&["allow", "disable"])),
    ("sslcompression", None, Ignored),
    ("sslcrl", Some("PGSSLCRL"), Only(&[])),
    ("sslcrldir", Some("PGSSLCRLDIR"), Only(&[])),
    ("sslkey", Some("PGSSLKEY"), Own),
    ("sslkeylogfile", None, Only(&[])),
    ("sslmode", Some("PGSSLMODE"), Own),
    ("sslnegotiation", Some("PGSSLNEGOTIATION"), Driver),
    ("sslpassword", None, Only(&[])),
    ("sslrootcert", Some("PGSSLROOTCERT"), Own),
    ("sslsni", Some("PGSSLSNI"), Only(&["1"])),
    ("target_session_attrs", Some("PGTARGETSESSIONATTRS"), Driver),
    ("tcp_user_timeout", None, Driver),
    ("user", Some("PGUSER"), Driver),
];
