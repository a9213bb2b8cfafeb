//! Copies of the whole file.

use std::fs;

use jobq_queue::prelude::*;
use jobq_queue::{WriteContext, backup};
use rusqlite::{Connection, OpenFlags};

use super::File;
use crate::store::job;

#[test]
async fn a_backup_needs_nothing_that_the_applications_schema_uses() {
    let file = File::new();
    let store = file.store();
    file.add_unresolvable_objects();
    store.enqueue(WriteContext::local(), vec![job("work")]).await.unwrap();

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("copy.db");
    assert_eq!(backup(&file.path(), &path).unwrap(), fs::metadata(&path).unwrap().len());
    let copy = Connection::open_with_flags(&path, OpenFlags::SQLITE_OPEN_READ_ONLY).unwrap();
    let text = |query| copy.query_row(query, [], |row| row.get::<_, String>(0)).unwrap();
    assert_eq!(text("SELECT name FROM users NOT INDEXED"), "ana");
    assert_eq!(text("SELECT type FROM jobs"), "work", "the job is still only in the log");
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1, "reading the copy creates no -wal or -shm file");
}
