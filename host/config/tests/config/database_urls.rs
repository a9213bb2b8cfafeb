//! `queue.database` takes the URLs that frameworks keep in `DATABASE_URL`, if they have one meaning.

use std::fs;
use std::path::Path;

use jobq_config::{Database, check};

use super::environment;

/// Returns the database that the guide's setting selects, or the problem.
fn database(url: &str, base: &Path) -> Result<Database, String> {
    let settings = "[queue]\ndatabase = '${DATABASE_URL:-jobq.db}'";
    let checked = check(settings, "jobq.toml", base, &environment(&[("DATABASE_URL", url)]));
    checked.map(|settings| settings.queue.database).map_err(|error| format!("{error:?}"))
}

#[test]
fn a_sqlite_url_names_a_file() {
    for (url, file) in [
        ("file:./dev.db", "/app/dev.db"),
        ("file:data/dev.db", "/app/data/dev.db"),
        ("file:/data/dev.db", "/data/dev.db"),
        ("file:///data/dev.db", "/data/dev.db"),
        ("file://localhost/data/dev.db", "/data/dev.db"),
        ("sqlite:///db.sqlite3", "/app/db.sqlite3"),
        ("sqlite:///./data/app.db", "/app/data/app.db"),
        ("sqlite:///../app.db", "/app/../app.db"),
        ("sqlite:////data/app.db", "/data/app.db"),
        ("sqlite+aiosqlite:///data/app.db", "/app/data/app.db"),
        ("sqlite+pysqlite:////data/app.db", "/data/app.db"),
        ("sqlite:data/app.db", "/app/data/app.db"),
        ("sqlite://app.db?mode=rwc", "/app/app.db"),
        ("sqlite3:storage/development.sqlite3", "/app/storage/development.sqlite3"),
        ("sqlite3:///data/production.sqlite3", "/data/production.sqlite3"),
        ("./file:odd.db", "/app/file:odd.db"),
    ] {
        assert_eq!(database(url, Path::new("/app")), Ok(Database::File(file.into())), "{url}");
    }
}

#[test]
fn a_postgresql_url_may_name_a_driver() {
    for scheme in ["postgresql+psycopg", "postgresql+psycopg2", "postgresql+asyncpg", "postgis", "pgsql", "psql"] {
        let database = database(&format!("{scheme}://ana:secret@db/app"), Path::new("/app")).unwrap();
        assert_eq!(database.file(), None);
        assert_eq!(database.to_string(), format!("{scheme}://ana@db/app"));
    }
}

#[test]
fn the_url_that_prisma_writes_is_accepted() {
    let url = "postgresql://ana@db/app?schema=public&connection_limit=5&pool_timeout=2";
    assert_eq!(database(url, Path::new("/app")).unwrap().file(), None);
}

#[test]
fn a_url_without_one_meaning_is_refused_with_its_cause() {
    for (url, cause) in [
        ("sqlite:///data/app.db", "as a relative path or as an absolute one"),
        ("sqlite://data/app.db", "as a relative path or as an absolute one"),
        ("file://host/app.db", "as a relative path or as an absolute one"),
        ("sqlite://", "is not a file"),
        ("sqlite:///:memory:", "is not a file"),
        ("file::memory:?cache=shared", "is not a file"),
        ("file:app?mode=memory", "is not a file"),
        ("file:app.db?mode=ro", "has options"),
        ("file:my%20app.db", "has a character"),
        ("sqlite:///~/app.db", "has a character"),
        ("sqlite:///%kernel.project_dir%/var/data.db", "has a character"),
        ("sqlite+libsql://db.example", "is neither a path nor"),
        ("mysql://ana@db/app", "is neither a path nor"),
        ("prisma+postgres://db.example/?api_key=1", "is neither a path nor"),
        ("jdbc:postgresql://db/app", "is neither a path nor"),
        ("postgresql://ana@db/app?schema=shop", "is an option of Prisma"),
    ] {
        let problem = database(url, Path::new("/app")).unwrap_err();
        assert!(problem.contains(cause), "{url}: {problem}");
    }
}

#[test]
fn a_relative_url_is_refused_if_its_framework_may_keep_the_file_elsewhere() {
    for (url, directory) in [("file:./app.db", "prisma"), ("sqlite:///app.db", "instance")] {
        let project = tempfile::tempdir().unwrap();
        let base = project.path();
        fs::create_dir(base.join(directory)).unwrap();
        assert_eq!(database(url, base), Ok(Database::File(base.join("app.db"))));

        fs::write(base.join(directory).join("app.db"), "").unwrap();
        let problem = database(url, base).unwrap_err();
        assert!(problem.contains("could also mean"), "{problem}");
        assert_eq!(database("app.db", base), Ok(Database::File(base.join("app.db"))));
    }
}
