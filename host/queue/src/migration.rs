//! Creates a queue's tables, or upgrades them from any released format. Several processes may try at once.
//!
//! Each backend lists its migrations and provides the transaction. All the migrations that a queue needs run in that
//! one transaction, so an interrupted upgrade changes nothing and can be run again.

use crate::OpenMode;

/// The SQL that takes a queue from one released format to the next.
pub(crate) struct Migration {
    /// The schema version that it applies to.
    pub(crate) from: i64,
    pub(crate) sql: &'static str,
}

/// The schema versions of one backend.
pub(crate) struct Versions {
    /// The version of a new queue, and the result of the last migration.
    pub(crate) latest: i64,
    /// One for each released format, oldest first.
    pub(crate) migrations: &'static [Migration],
}

/// What the database has under the queue's name.
pub(crate) enum Found {
    Nothing,
    /// A table, view or index that jobq didn't create.
    Unrelated,
    /// The queue is registered, but its table was dropped.
    Dropped,
    Queue {
        version: i64,
        /// The lowest version that a jobq must know in order to use the queue.
        compatible_with: i64,
    },
}

/// Why this jobq can't use what it has found. Each backend words these for its own users.
pub(crate) enum Refusal {
    NoQueue,
    Unrelated,
    Dropped,
    /// The queue needs a migration, and was opened read-only.
    Older,
    /// No release has written this version.
    Unreleased {
        version: i64,
    },
    Newer {
        version: i64,
        #[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only PostgreSQL's message uses it"))]
        compatible_with: i64,
    },
}

/// What a queue needs before this jobq can use it.
pub(crate) enum Need {
    Tables,
    Migrations(&'static [Migration]),
}

/// A database with an open transaction, which the caller of [`run`] ends.
pub(crate) trait Database {
    type Error;

    const VERSIONS: Versions;

    async fn find(&self) -> Result<Found, Self::Error>;

    /// Keeps other processes from migrating until the transaction ends. Later reads see what they have committed.
    async fn lock(&self) -> Result<(), Self::Error>;

    /// Creates and registers the tables.
    async fn create(&self) -> Result<(), Self::Error>;

    /// Applies the migrations in order, and registers the latest version. Fails if a daemon is running, because it
    /// would misread the upgraded tables.
    async fn upgrade(&self, migrations: &[Migration]) -> Result<(), Self::Error>;

    async fn explain(&self, refusal: Refusal) -> Self::Error;
}

/// Creates or upgrades the queue's tables. Takes the lock only if there is something to do.
pub(crate) async fn run<D: Database>(db: &D, mode: OpenMode) -> Result<(), D::Error> {
    if check(db, mode).await?.is_none() {
        return Ok(());
    }
    db.lock().await?;
    // Another process, which may be a newer jobq, may have migrated the queue while this one waited for the lock.
    match check(db, mode).await? {
        None => Ok(()),
        Some(Need::Tables) => db.create().await,
        Some(Need::Migrations(migrations)) => {
            tracing::info!("upgrading the queue from schema version {} to {}", migrations[0].from, D::VERSIONS.latest);
            db.upgrade(migrations).await
        }
    }
}

async fn check<D: Database>(db: &D, mode: OpenMode) -> Result<Option<Need>, D::Error> {
    match D::VERSIONS.need(db.find().await?, mode) {
        Ok(need) => Ok(need),
        Err(refusal) => Err(db.explain(refusal).await),
    }
}

impl Versions {
    /// Returns what the queue needs, or `None` if it is ready for use.
    pub(crate) fn need(&self, found: Found, mode: OpenMode) -> Result<Option<Need>, Refusal> {
        let version = match found {
            Found::Nothing if mode == OpenMode::Create => return Ok(Some(Need::Tables)),
            Found::Nothing => return Err(Refusal::NoQueue),
            Found::Unrelated => return Err(Refusal::Unrelated),
            Found::Dropped => return Err(Refusal::Dropped),
            Found::Queue { version, compatible_with } if compatible_with > self.latest => {
                return Err(Refusal::Newer { version, compatible_with });
            }
            Found::Queue { version, .. } if version >= self.latest => return Ok(None),
            Found::Queue { version, .. } => version,
        };
        let Some(first) = self.migrations.iter().position(|migration| migration.from == version) else {
            return Err(Refusal::Unreleased { version });
        };
        if mode == OpenMode::ReadOnly {
            return Err(Refusal::Older);
        }
        Ok(Some(Need::Migrations(&self.migrations[first..])))
    }
}
