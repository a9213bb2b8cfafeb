//! Keeps `current.txt` beside each database's migrations up to date. It shows the schema that the migrations produce.

use std::fs;

use jobq_harness::repository;

const HEADER: &str = "\
# The tables of a queue after all migrations. The SQL files beside this one define and explain them.
# Generated: run `BLESS=1 cargo test -p jobq-queue --test queue the_outline_of_the_schema` to update it.
";

/// Compares the file of `backend` with `lines`, or rewrites it if `BLESS` is set. Unindented lines name tables.
pub(crate) fn check(backend: &str, lines: &[String]) {
    let mut outline = HEADER.to_owned();
    for line in lines {
        if !line.starts_with(' ') {
            outline.push('\n');
        }
        outline.push_str(line);
        outline.push('\n');
    }

    let file = repository().join(format!("host/queue/src/{backend}/migrations/current.txt"));
    if std::env::var_os("BLESS").is_some() {
        fs::write(&file, &outline).unwrap();
    }
    assert!(fs::read_to_string(&file).unwrap() == outline, "{} is out of date: BLESS=1 updates it", file.display());
}
