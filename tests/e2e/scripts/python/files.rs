//! Files behave as on Linux, or fail with an error.

use std::fs;
use std::os::unix::fs::MetadataExt;

use serde_json::json;

use super::support::{DATA, handler, project};

#[test]
fn an_archive_records_sensible_modes() {
    let statements = r#"
        import os, shutil, tarfile, zipfile
        os.makedirs("/tmp/in/directory")
        for name in ("plain", "run.sh"):
            open(f"/tmp/in/{name}", "w").close()
        os.chmod("/tmp/in/run.sh", 0o755)
        zipped = zipfile.ZipFile(shutil.make_archive("/data/a", "zip", "/tmp/in")).infolist()
        tarred = tarfile.open(shutil.make_archive("/data/a", "gztar", "/tmp/in")).getmembers()
        return [
            {member.filename: oct(member.external_attr >> 16 & 0o777) for member in zipped},
            {member.name: oct(member.mode) for member in tarred},
            [os.access(f"/tmp/in/{name}", os.X_OK) for name in ("plain", "run.sh")],
        ]
    "#;
    let expected = json!([
        {"directory/": "0o755", "plain": "0o644", "run.sh": "0o755"},
        {".": "0o755", "./directory": "0o755", "./plain": "0o644", "./run.sh": "0o755"},
        [false, true],
    ]);
    assert_eq!(project(DATA).python(&handler(statements)).result(), expected);
}

#[test]
fn a_mode_that_cannot_be_set_is_an_error() {
    let project = project(DATA);
    fs::write(project.path("data/old"), "").unwrap();
    let executable =
        "info = tarfile.TarInfo('run'); info.mode = 0o755; t = tarfile.open('/tmp/t', 'w'); t.addfile(info); t.close()";
    for statement in [
        "os.chmod('/data/old', 0o666)",
        "os.open('/data/key', os.O_CREAT | os.O_WRONLY, 0o400)",
        "os.mkdir('/data/private', 0o500)",
        &format!("{executable}; tarfile.open('/tmp/t').extractall('/data')"),
    ] {
        let error = project.python(&handler(&format!(" import os, tarfile; {statement}"))).error("failed");
        assert!(error.contains("can't give a file in a granted directory the mode"), "{error}");
    }
    assert!(!project.path("data/key").exists() && !project.path("data/private").exists());
}

#[test]
fn a_file_that_is_created_as_private_is_private() {
    let statements = r#"
        import os, shutil, tempfile
        os.rename(tempfile.mkstemp(dir="/data")[1], "/data/temporary")
        os.rename(tempfile.mkdtemp(dir="/data"), "/data/directory")
        shutil.move(tempfile.mkstemp()[1], "/data/moved")
        os.close(os.open("/data/key", os.O_CREAT | os.O_WRONLY, 0o600))
        for name in ("plain", "closed"):
            open(f"/data/{name}", "x").close()
        os.chmod("/data/closed", 0o600)
        with tempfile.NamedTemporaryFile(dir="/data", delete=False) as file:
            os.chmod(file.name, 0o644)
        os.replace(file.name, "/data/published")
    "#;
    let project = project(DATA);
    assert_eq!(project.python(&handler(statements)).report()["outcome"], "completed");
    let mode = |name: &str| fs::metadata(project.path(&format!("data/{name}"))).unwrap().mode() & 0o777;
    assert_eq!(["temporary", "moved", "key", "closed", "directory"].map(mode), [0o600, 0o600, 0o600, 0o600, 0o700]);
    fs::write(project.path("data/of-the-host"), "").unwrap();
    assert_eq!(["plain", "published"].map(mode), [mode("of-the-host"), mode("of-the-host") & 0o644]);
}

#[test]
fn a_copy_of_a_private_file_is_private() {
    let statements = r#"
        import os, shutil, tempfile
        shutil.copy("/data/key", "/data/copy")
        edited = tempfile.mkstemp(dir="/data")[1]
        shutil.copystat("/data/key", edited)
        os.replace(edited, "/data/key")
    "#;
    let project = project(DATA);
    let path = |name: &str| project.path(&format!("data/{name}"));
    fs::write(path("key"), "").unwrap();
    fs::set_permissions(path("key"), std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
    assert_eq!(project.python(&handler(statements)).report()["outcome"], "completed");
    assert_eq!(["copy", "key"].map(|name| fs::metadata(path(name)).unwrap().mode() & 0o777), [0o600; 2]);
}

#[test]
fn a_temporary_file_can_be_moved_to_a_granted_directory() {
    let statements = r#"
        import shutil, tempfile
        with tempfile.NamedTemporaryFile("w") as file:
            print("done", file=file, flush=True)
            shutil.copy2(file.name, "/data/report")
    "#;
    let project = project(DATA);
    assert_eq!(project.python(&handler(statements)).report()["outcome"], "completed");
    assert_eq!(fs::read_to_string(project.path("data/report")).unwrap(), "done\n");
}

#[test]
fn unbuffered_reads_and_writes_are_not_cut_short() {
    let statements = r#"
        import os
        file = os.open("/tmp/a", os.O_CREAT | os.O_RDWR)
        written = [os.write(file, bytes(300_000)), os.pwrite(file, bytes(300_000), 1)]
        os.lseek(file, 0, os.SEEK_SET)
        return [*written, len(os.read(file, 400_000)), len(os.pread(file, 400_000, 0))]
    "#;
    assert_eq!(project("").python(&handler(statements)).result(), json!([300_000, 300_000, 300_001, 300_001]));
}

#[test]
fn a_log_handler_is_closed() {
    let statements = r#"
        import logging
        class Collector(logging.Handler):
            def emit(self, record): self.last = record.getMessage()
            def close(self): open("/data/log", "w").write(self.last)
        logging.root.addHandler(Collector())
        logging.warning("kept")
    "#;
    let project = project(DATA);
    assert_eq!(project.python(&handler(statements)).report()["outcome"], "completed");
    assert_eq!(fs::read_to_string(project.path("data/log")).unwrap(), "kept");
}

#[test]
fn a_read_sees_what_was_written_before_it() {
    let statements = r#"
        writer = open("/tmp/a", "w+b", buffering=0)
        reader = open("/tmp/a", "rb", buffering=0)
        at_the_end = reader.read(9)
        writer.write(b"abcdef")
        grown = reader.read(9)
        writer.seek(0)
        writer.read(2)
        writer.write(b"X")
        appender = open("/tmp/a", "a+b", buffering=0)
        appender.seek(1)
        appender.tell()
        middle = appender.read(2)
        appender.write(b"g")
        return [part.decode() for part in (at_the_end, grown, writer.read(9), middle, appender.read(9))]
    "#;
    assert_eq!(project("").python(&handler(statements)).result(), json!(["", "abcdef", "defg", "bX", ""]));
}

#[test]
fn a_search_of_a_relative_directory_that_is_not_bundled_gets_a_warning() {
    let statements = r#"
        import glob, os, pathlib
        return [*pathlib.Path("data").glob("*.csv"), *glob.glob("data/*.csv"), *os.walk("data"), *glob.glob("/data/*")]
    "#;
    let log = project(DATA).python(&handler(statements)).log();
    assert!(log.len() == 3 && log.iter().all(|line| line.contains("cannot list `data")), "{log:?}");
}
