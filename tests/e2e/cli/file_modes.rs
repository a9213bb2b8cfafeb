//! New database files are private, and existing ones keep their mode.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};

use crate::project::TestProject;

/// The modes of the database, its `-wal` and `-shm` files and the lock file, while a daemon runs.
fn modes(project: &TestProject, database: &str) -> Vec<u32> {
    project.plugin("echo", "echo");
    let _daemon = project.daemon();
    project.await_status(&project.enqueue("echo", "1", &[]), "completed");
    let files = fs::read_dir(project.path("")).unwrap().map(Result::unwrap);
    let files = files.filter(|file| file.file_name().to_string_lossy().starts_with(database));
    files.map(|file| file.metadata().unwrap().permissions().mode() & 0o777).collect()
}

#[test]
fn a_new_database_is_private_even_behind_a_link() {
    assert_eq!(modes(&TestProject::new(""), "jobq.db"), [0o600; 4]);
    let project = TestProject::new("");
    symlink("real.db", project.path("jobq.db")).unwrap();
    assert_eq!(modes(&project, "real.db"), [0o600; 4]);
}

#[test]
fn the_mode_of_an_existing_database_applies_to_all_its_files() {
    let project = TestProject::new("");
    fs::File::create(project.path("jobq.db")).unwrap().set_permissions(Permissions::from_mode(0o660)).unwrap();
    assert_eq!(modes(&project, "jobq.db"), [0o660; 4]);
}
