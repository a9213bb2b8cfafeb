//! Why a connection URL was refused.

use std::path::PathBuf;

/// Why a URL can't be used. Never repeats text that could be part of the password.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum PostgresUrlError {
    /// Its scheme isn't one of PostgreSQL's.
    #[error("expected a URL such as postgres://user@host/database")]
    Scheme,
    /// It is malformed or ambiguous.
    #[error("{0}; in a user name or password, write @ : / ? & = % as %40 %3A %2F %3F %26 %3D %25")]
    Syntax(String),
    /// libpq has no such option. It isn't ignored, because it may be a misspelling of one that protects the connection.
    #[error(
        "`{0}` is not an option of PostgreSQL's own client, libpq; if it is meant for another library, remove it from \
         jobq's URL"
    )]
    UnknownOption(String),
    /// It names a schema with Prisma's option, which could mean the application's schema or the queue's.
    #[error(
        "`schema` is an option of Prisma, not of PostgreSQL; remove it from jobq's URL, and choose the queue's schema \
         with `queue.schema`"
    )]
    Schema,
    /// An option or environment variable has a value that libpq refuses too.
    #[error("{name} must be {expected}")]
    Invalid {
        /// The option or the variable.
        name: &'static str,
        /// What it accepts.
        expected: String,
    },
    /// This option or environment variable asks for something that jobq doesn't implement.
    #[error("jobq doesn't support the connection setting {0} with this value; unset it to connect without it")]
    Unsupported(&'static str),
    /// libpq would refuse the certificates that this file lists, and jobq can't.
    #[error("jobq doesn't check certificates against the revocation list `{}`; remove it to connect without it", .0.display())]
    RevocationList(PathBuf),
}
