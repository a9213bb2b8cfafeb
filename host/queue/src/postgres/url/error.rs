//! Why a connection URL was refused.

/// Why a URL can't be used. Never repeats text that could be part of the password.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum PostgresUrlError {
    /// It doesn't start with `postgres://` or `postgresql://`.
    #[error("expected a URL such as postgres://user@host/database")]
    Scheme,
    /// It is malformed or ambiguous.
    #[error("{0}; in a user name or password, write @ : / ? & = as %40 %3A %2F %3F %26 %3D")]
    Syntax(String),
    /// libpq has no such option. It isn't ignored, because it may be a misspelling of one that protects the connection.
    #[error(
        "`{0}` is not an option of PostgreSQL's own client, libpq; if it is meant for another library, remove it from \
         jobq's URL"
    )]
    UnknownOption(String),
    /// There is no such TLS mode.
    #[error("sslmode or PGSSLMODE must be disable, prefer, require, verify-ca or verify-full")]
    SslMode,
    /// This option or environment variable asks for something that jobq doesn't implement.
    #[error("jobq doesn't support the connection setting {0} with this value; unset it to connect without it")]
    Unsupported(&'static str),
    /// The driver sends one password to all hosts, so it would reach a host that it isn't meant for.
    #[error("jobq doesn't support a different password for each host; give them the same one in the password file")]
    PasswordPerHost,
}
