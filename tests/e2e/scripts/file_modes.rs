//! A file that a script creates as private is private on the host.

use std::fs;
use std::os::unix::fs::MetadataExt;

use super::support::project;

const SCRIPT: &str = r"
    import fs from 'node:fs'

    export async function handle() {
      fs.writeFileSync('/data/written', 'text', { mode: 0o600, flag: 'wx' })
      await fs.promises.writeFile('/tmp/private', 'text', { mode: 0o600 })
      fs.copyFileSync('/tmp/private', '/data/copied')
      fs.renameSync('/tmp/private', '/data/moved')
      fs.writeFileSync('/data/overwritten', '')
      await fs.promises.copyFile('/data/moved', '/data/overwritten')
      fs.renameSync(fs.mkdtempSync('/data/'), '/data/temporary')
      fs.mkdirSync('/data/outer/inner/', { recursive: true, mode: 0o700 })
      fs.cpSync('/data/outer', '/data/above/copy', { recursive: true })
      fs.writeFileSync('/data/plain', 'text')
      fs.copyFileSync('/data/plain', '/data/plain-copy')
      process.umask(0o077)
      fs.writeFileSync('/data/masked', 'text')
    }
";

#[test]
fn a_file_that_is_created_as_private_is_private() {
    let project = project("[jobs.tested]\ndirs = [{ host = 'data', guest = '/data', write = true }]\n");
    fs::create_dir(project.path("data")).unwrap();
    let report = project.script("tested.js", SCRIPT).attempt("tested.js", "{}").report();
    assert_eq!(report["outcome"], "completed", "{report}");

    let path = |name: &str| project.path(&format!("data/{name}"));
    let mode = |name: &str| fs::metadata(path(name)).unwrap().mode() & 0o777;
    for name in ["written", "copied", "moved", "overwritten", "masked"] {
        assert_eq!((mode(name), fs::read_to_string(path(name)).unwrap()), (0o600, "text".to_owned()), "{name}");
    }
    assert_eq!(["temporary", "outer", "outer/inner", "above/copy", "above/copy/inner"].map(mode), [0o700; 5]);
    assert_eq!(mode("above"), mode(""));
    fs::write(path("of-the-host"), "").unwrap();
    assert_eq!(["plain", "plain-copy"].map(mode), [mode("of-the-host"); 2]);
}
