//! An application's commits reach the database file, where its backups look for them.

use std::process::Command;

use jobq_harness::eventually;
use rusqlite::Connection;

use crate::project::TestProject;

#[test]
fn a_copy_of_the_file_soon_has_every_commit() {
    let project = TestProject::new("");
    let _daemon = project.daemon();
    let application = project.sql();
    application.execute_batch("PRAGMA wal_autocheckpoint = 0; CREATE TABLE orders (id INTEGER PRIMARY KEY)").unwrap();

    // The application is never idle, and the log stays too small for an ordinary checkpoint.
    let mut remaining = 500;
    eventually("the copy to have an order", || {
        if remaining > 0 {
            application.execute("INSERT INTO orders DEFAULT VALUES", []).unwrap();
            remaining -= 1;
        }
        // Closing the file in this process would release the application's locks.
        Command::new("cp").arg(project.path("jobq.db")).arg(project.path("copy.db")).status().unwrap();
        let copy = Connection::open(project.path("copy.db")).ok()?;
        copy.query_row("SELECT id FROM orders", [], |_| Ok(())).ok()
    });
}
