//! Top-level code runs once, unless its result belongs to one attempt.

use std::fs;

use serde_json::json;

use super::support::{DATA, project, returning};

#[test]
fn no_unique_value_is_frozen() {
    let project = project("");
    let _daemon = project.daemon();
    let values = [
        "random.random()",
        "random.Random().random()",
        "uuid.uuid4().hex",
        "secrets.token_hex()",
        "time.time_ns()",
        "str(datetime.datetime.now())",
        "sqlite3.connect(':memory:').execute('select hex(randomblob(8))').fetchone()",
    ];
    for (version, value) in values.into_iter().enumerate() {
        let imports = "import datetime, random, secrets, sqlite3, time, uuid";
        let source = format!("{imports}\nVALUE = {value}\n{}", returning(&format!("[{version}, VALUE]")));
        let attempt = project.python(&source);
        assert!(attempt.note().is_some_and(|note| note.contains("a.py:2, so the code from there on")), "{attempt:?}");

        let first =
            jobq_harness::eventually(value, || Some(project.job_result("a")).filter(|result| result[0] == version));
        assert_ne!(first, project.job_result("a"), "{value}");
    }
}

#[test]
fn a_generator_from_the_top_level_is_seeded_for_each_attempt() {
    let project = project("");
    let source = format!("import random\nown = random.Random()\n{}", returning("[own.random(), random.random()]"));
    assert_eq!(project.python(&source).note(), None);
    let _daemon = project.daemon();
    let first = project.job_result("a");
    let second = project.job_result("a");
    assert!(first[0] != second[0] && first[1] != second[1], "{first} {second}");
}

#[test]
fn a_generator_with_a_seed_keeps_it() {
    let source = format!("import random\nown = random.Random()\nown.seed(0)\n{}", returning("own.random()"));
    assert_eq!(project("").python(&source).result(), 0.844_421_851_525_048_1);
}

#[test]
fn only_an_attempt_sees_a_secret() {
    let project = project("secrets = { KEY = { file = \"key\" } }");
    fs::write(project.path("key"), "correct horse").unwrap();
    for read in ["os.environ['KEY']", "os.getenv('KEY')", "dict(os.environ)['KEY']", "os.environb[b'KEY']"] {
        let attempt = project.python(&format!("import os\nKEY = {read}\n{}", returning("len(KEY)")));
        assert_eq!(attempt.result(), 13);
        assert!(attempt.note().is_some_and(|note| note.contains("reads the secret KEY at a.py:2")), "{attempt:?}");
    }
}

#[test]
fn the_statements_around_a_pause_run_once_and_in_order() {
    let source = r#"
"""The docstring."""
from __future__ import annotations
import time
order: list[str] = ["before"]
order.append("clock" if time.time() else "")
order.append("after")
"#;
    let attempt = project("").python(&format!("{source}{}", returning("[order, __doc__, __annotations__]")));
    assert_eq!(attempt.result(), json!([["before", "clock", "after"], "The docstring.", {"order": "list[str]"}]));
}

#[test]
fn variables_of_env_keep_the_snapshot_and_follow_the_settings() {
    let project = project("env = { URL = \"one\", GONE = \"x\" }");
    let top_level = "import os\nURL = os.environ['URL']\nos.environ['URL'] += '!'\ndel os.environ['GONE']\n";
    let attempt =
        project.python(&format!("{top_level}{}", returning("f'{URL} {os.getenv(\"URL\")} {os.getenv(\"GONE\")}'")));
    assert_eq!(attempt.result(), "one one! None");
    assert_eq!(attempt.note(), None);

    let _daemon = project.daemon();
    project.configure("[jobs.a]\nenv = { URL = \"two\", GONE = \"x\" }\n");
    project.await_result("a", "two two! None");
}

#[test]
fn output_keeps_the_snapshot_and_is_in_the_log_of_each_attempt() {
    let top_level = "import logging, sys, warnings\nprint('printed', sys.stdout.isatty(), flush=True)\n\
                     warnings.warn('warned')\nlogging.warning('logged')\n";
    let attempt = project("").python(&format!("{top_level}{}", returning("1")));
    assert_eq!(attempt.note(), None);
    let log = attempt.log().join("\n");
    assert!(["printed False", "UserWarning: warned", "logged"].iter().all(|text| log.contains(text)), "{log}");
}

#[test]
fn files_and_waits_happen_in_the_attempt() {
    let project = project(DATA);
    fs::write(project.path("data/rate"), "19").unwrap();
    for value in [
        "open('/data/rate').read()",
        "'19' if os.path.exists('/data/rate') else 'missing'",
        "'19' if os.access('/data/rate', os.R_OK) else 'missing'",
        "io.FileIO('/data/rate').read().decode()",
        "time.sleep(0.01) or '19'",
        "asyncio.run(asyncio.sleep(0.01, '19'))",
    ] {
        let attempt = project.python(&format!("import asyncio, io, os, time\nVALUE = {value}\n{}", returning("VALUE")));
        assert_eq!(attempt.result(), "19", "{value}");
        assert!(attempt.note().is_some_and(|note| note.contains("a.py:2, so the code from there on")), "{attempt:?}");
    }
}
