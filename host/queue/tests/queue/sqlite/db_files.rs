//! Files that are moved, deleted or replaced while they are open.

use std::assert_matches;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use jobq_queue::prelude::*;
use jobq_queue::sqlite::{OpenMode, QueueOptions, SqliteStore};
use jobq_queue::{ChangeCursor, Id, StoreError, WriteContext};
use tokio::time::timeout;

use super::File;
use crate::store::job;

const NEVER: Duration = Duration::from_secs(3600);

/// Checks that the store no longer acknowledges writes, and that its calls fail with an error about `file`.
async fn is_over(store: &SqliteStore, file: &Path) {
    let refused = store.enqueue(WriteContext::local(), vec![job("work")]).await;
    let name = file.display().to_string();
    assert!(matches!(&refused, Err(StoreError::Gone(gone)) if *gone == name), "{name}: {refused:?}");
    assert!(matches!(store.health().await, Err(StoreError::Gone(_))), "{name}");
    let change = store.wait_for_change(ChangeCursor::default(), NEVER, NEVER).await;
    assert!(matches!(change, Err(error) if error.is_fatal() && !error.is_transient()), "{name}");
}

#[test]
async fn nothing_is_acknowledged_after_a_file_is_lost() {
    for suffix in ["", "-wal", "-shm"] {
        for lose in [
            |file: &Path| fs::remove_file(file).unwrap(),
            |file: &Path| {
                fs::rename(file, file.with_extension("away")).unwrap();
                fs::write(file, "").unwrap();
            },
        ] {
            let file = File::new();
            let store = file.store();
            store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
            let lost = file.path().with_extension(format!("db{suffix}"));
            lose(&lost);
            is_over(&store, &lost).await;
            store.close().await;
        }
    }
}

#[test]
async fn the_files_of_a_linked_database_are_watched() {
    for suffix in ["-wal", "-shm"] {
        let file = File::new();
        let real = file.path().with_file_name("real.db");
        drop(SqliteStore::open(QueueOptions::new(&real), OpenMode::Create).unwrap());
        std::os::unix::fs::symlink("real.db", file.path()).unwrap();
        let store = file.store();
        store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
        let lost = real.with_extension(format!("db{suffix}"));
        fs::remove_file(&lost).unwrap();
        is_over(&store, &lost).await;
    }
}

#[test]
async fn a_changed_link_is_another_database() {
    let file = File::new();
    let real = file.path().with_file_name("real.db");
    drop(SqliteStore::open(QueueOptions::new(&real), OpenMode::Create).unwrap());
    std::os::unix::fs::symlink("real.db", file.path()).unwrap();
    let store = file.store();
    let other = file.path().with_file_name("other.db");
    drop(SqliteStore::open(QueueOptions::new(&other), OpenMode::Create).unwrap());
    fs::remove_file(file.path()).unwrap();
    std::os::unix::fs::symlink("other.db", file.path()).unwrap();
    is_over(&store, &real).await;
}

#[test]
async fn waiting_for_a_change_ends_when_a_file_is_lost() {
    const POLL: Duration = Duration::from_millis(10);
    for suffix in ["", "-wal", "-shm"] {
        let file = File::new();
        let store = file.store();
        let seen = store.wait_for_change(ChangeCursor::default(), NEVER, NEVER).await.unwrap();
        let change = store.wait_for_change(seen, POLL, POLL);
        tokio::pin!(change);
        assert!(timeout(Duration::from_millis(20), &mut change).await.is_err());
        fs::remove_file(file.path().with_extension(format!("db{suffix}"))).unwrap();
        let outcome = timeout(Duration::from_secs(60), change).await.expect("nobody polled");
        assert!(matches!(outcome, Err(StoreError::Gone(_))), "{suffix}: {outcome:?}");
    }
}

/// The file is overwritten with an older backup, which an integrity check alone would accept.
#[test]
async fn a_copy_over_the_file_is_noticed() {
    for (before, checkpoint) in [(1, "PASSIVE"), (1, "TRUNCATE"), (2000, "PASSIVE"), (2000, "TRUNCATE")] {
        let file = File::new();
        let store = file.store();
        let enqueue = |count| store.enqueue(WriteContext::local(), (0..count).map(|_| job("work")).collect());
        enqueue(before).await.unwrap();
        let backup = file.path().with_extension("backup");
        file.external().execute("VACUUM INTO ?1", [backup.to_str().unwrap()]).unwrap();
        enqueue(500).await.unwrap();
        file.external().execute_batch(&format!("PRAGMA wal_checkpoint({checkpoint})")).unwrap();
        enqueue(1).await.unwrap();
        tokio::time::sleep(Duration::from_millis(20)).await;
        enqueue(1).await.unwrap();
        // Another process copies the file, because closing a descriptor of it would drop this process's locks.
        assert!(Command::new("cp").args([backup, file.path()]).status().unwrap().success());
        let noticed = async {
            while enqueue(1).await.is_ok() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(Duration::from_secs(60), noticed)
            .await
            .unwrap_or_else(|_| panic!("{before}, {checkpoint}: not noticed"));
        let error = store.health().await.unwrap_err();
        let blames_the_file =
            matches!(error, StoreError::Gone(_) | StoreError::Corrupt(_) | StoreError::Rewound { .. });
        assert!(blames_the_file, "{before}, {checkpoint}: {error:?}");
    }
}

/// Waits until the store has given up, and returns why.
async fn fatal_error(store: &SqliteStore) -> StoreError {
    let noticed = async {
        loop {
            // The writer looks at the database after each call.
            _ = store.claim(crate::store::claim("idle", 1)).await;
            if let Err(error) = store.health().await {
                return error;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(Duration::from_secs(60), noticed).await.expect("the store gives up")
}

/// The copy has the same size and schema and passes an integrity check, so only the missing job gives it away.
#[test]
async fn an_intact_older_copy_over_the_file_is_noticed() {
    let file = File::new();
    let store = file.store();
    let backup = file.path().with_extension("backup");
    let copy = |from: &Path, to: &Path| {
        file.external().execute_batch("PRAGMA wal_checkpoint(TRUNCATE)").unwrap();
        assert!(Command::new("cp").args([from, to]).status().unwrap().success());
    };
    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    copy(&file.path(), &backup);
    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    // The writer looks at the database at most every 10 ms, and the second call shows that it has done so.
    tokio::time::sleep(Duration::from_millis(20)).await;
    for _ in 0..2 {
        store.claim(crate::store::claim("idle", 1)).await.unwrap();
    }
    copy(&backup, &file.path());
    let error = fatal_error(&store).await.to_string();
    assert!(error.contains("an older copy was written over") && error.contains("restore a backup"), "{error}");
}

#[test]
async fn a_reset_of_the_sequence_is_named_beside_an_older_copy() {
    let file = File::new();
    file.store().enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    let store = file.store();
    // The writer looks at the database after its first call, and the second call shows that it has done so.
    for _ in 0..2 {
        store.claim(crate::store::claim("idle", 1)).await.unwrap();
    }
    file.external().execute_batch("DELETE FROM jobs; DELETE FROM sqlite_sequence").unwrap();

    let error = fatal_error(&store).await.to_string();
    for part in ["`sqlite_sequence` was reset", "restart jobq", "an older copy", "restore a backup"] {
        assert!(error.contains(part), "{error}");
    }

    store.close().await;
    let restarted = file.store();
    restarted.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
    assert_eq!(restarted.claim(crate::store::claim("work", 9)).await.unwrap().jobs.len(), 1);
}

#[test]
async fn a_value_that_a_table_of_the_queue_cannot_hold_is_a_fatal_error() {
    let file = File::new();
    file.store().close().await;
    // SQLite writes such a value only while the table isn't strict.
    let replace_in_schema = |from: &str, to: &str| {
        let change = format!("UPDATE sqlite_schema SET sql = replace(sql, '{from}', '{to}') WHERE name = 'jobs'");
        file.external().execute_batch(&format!("PRAGMA writable_schema = on; {change}")).unwrap();
    };
    replace_in_schema(") STRICT", "/* lax */)");
    let insert = "PRAGMA ignore_check_constraints = on;
        INSERT INTO jobs (id, type, payload, attempts) VALUES ('bad', 'work', '1', 'many')";
    file.external().execute_batch(insert).unwrap();
    replace_in_schema("/* lax */)", ") STRICT");
    // The check for damage must not depend on the application's schema.
    file.add_unresolvable_objects();

    let store = file.store();
    store.find(&Id::stored("bad")).await.unwrap_err();
    let error = fatal_error(&store).await;
    assert_matches!(&error, StoreError::Corrupt(found) if found.contains("jobs.attempts"));
}

#[test]
async fn deleting_the_newest_jobs_is_not_taken_for_an_older_copy() {
    let file = File::new();
    let store = file.store();
    for change in ["DELETE FROM jobs", "DELETE FROM jobs; VACUUM"] {
        store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
        tokio::time::sleep(Duration::from_millis(20)).await;
        store.claim(crate::store::claim("idle", 1)).await.unwrap();
        file.external().execute_batch(change).unwrap();
        tokio::time::sleep(Duration::from_millis(20)).await;
        for _ in 0..2 {
            store.claim(crate::store::claim("idle", 1)).await.unwrap();
        }
        assert_eq!(store.health().await.unwrap(), None, "{change}");
    }
}

#[test]
async fn a_hard_link_is_warned_about() {
    let file = File::new();
    let store = file.store();
    assert_eq!(store.health().await.unwrap(), None);
    fs::hard_link(file.path(), file.path().with_file_name("other.db")).unwrap();
    let warning = store.health().await.unwrap().unwrap();
    assert!(warning.contains("2 hard links"), "{warning}");
}

#[test]
async fn a_dropped_table_is_a_fatal_error() {
    for table in ["jobs", "jobs__attempts"] {
        let file = File::new();
        let store = file.store();
        store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();
        let claimed = store.claim(crate::store::claim("work", 1)).await.unwrap().jobs.remove(0);
        file.external().execute_batch(&format!("DROP TABLE {table}")).unwrap();
        let error = store.complete(crate::store::receipt(&claimed), String::new(), vec![]).await.unwrap_err();
        assert!(matches!(&error, StoreError::NoTable(name) if name == table) && error.is_fatal(), "{error:?}");
        assert!(matches!(store.health().await, Err(StoreError::NoTable(_))), "every later call fails too");
    }
}

#[test]
async fn a_table_that_a_trigger_of_the_application_lacks_is_not_fatal() {
    let file = File::new();
    let store = file.store();
    let trigger = "CREATE TRIGGER audit AFTER INSERT ON jobs BEGIN INSERT INTO audit VALUES (new.id); END";
    file.external().execute_batch(trigger).unwrap();
    let error = store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap_err();
    assert!(!error.is_fatal(), "{error:?}");
}
