//! Rules about the dependency graph that keep builds short.

use std::collections::BTreeSet;
use std::process::Command;

use jobq_harness::repository;

/// The packages that a build links or runs as macros, each as `NAME vVERSION FEATURE,FEATURE`.
fn packages(selection: &[&str], edges: &str) -> BTreeSet<String> {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--locked", "--color=never", "--prefix=none", "--format={p} {f}"]);
    let output = tree.args(["--edges", edges]).args(selection).current_dir(repository()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn the_tests_of_the_queue_do_not_compile_wasmtime() {
    let has_wasmtime =
        |name| packages(&["-p", name], "normal,dev").iter().any(|package| package.starts_with("wasmtime"));
    assert!(has_wasmtime("jobq-sandbox") && !has_wasmtime("jobq-queue"));
}

/// The packages of `cargo test` that another build has with different features. `edges` selects which to compare.
fn compiled_twice(edges: &str) -> Vec<String> {
    let with_tests = format!("{edges},dev");
    let all = packages(&["--workspace"], &with_tests);
    let mut others = packages(&["--workspace"], edges);
    for name in ["jobq-queue", "jobq-sandbox", "jobq-worker", "jobq-config", "jobq-hosting", "jobq-daemon", "jobq"] {
        others.extend(packages(&["-p", name], &with_tests));
    }
    let name = |package: &String| package.rsplit_once(' ').map(|(name, _features)| name.to_owned());
    let differing: BTreeSet<_> = others.difference(&all).map(name).collect();
    all.into_iter().filter(|package| differing.contains(&name(package))).collect()
}

#[gate_test]
fn every_build_shares_its_dependencies_with_cargo_test() {
    // Macros have their own copy of a package, whose features can hide a difference in the copy that is linked.
    for edges in ["normal", "normal,no-proc-macro"] {
        let wanted = compiled_twice(edges);
        assert!(
            wanted.is_empty(),
            "these would be compiled twice; enable their features in tools/workspace-hack: {wanted:#?}"
        );
    }
}
