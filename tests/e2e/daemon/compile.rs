//! Plugins are compiled in child processes, which may be killed and must not outlive their parent.

use std::assert_matches;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::SystemTime;

use jobq::plugins::{Cache, CacheOptions, CompileError, CompileLimits, Compiler, LoadFileError, load_file};
use jobq::sandbox::{Metering, Sandbox, SandboxOptions};
use jobq_harness::{eventually, guest, needs_linux};

use crate::project::{STARTED, TestProject};

/// Enough functions to keep the compiler busy until the test is done with it.
const MANY: u32 = 100_000;

/// Returns a project with an empty compilation cache. The usual cache is shared with other tests and earlier runs.
fn project_with_own_cache() -> TestProject {
    let project = TestProject::new("");
    fs::write(project.path("jobq.toml"), "[plugins]\ncache_dir = \"own\"\n").unwrap();
    project
}

#[gate_test]
fn a_compiler_that_is_killed_breaks_one_version_of_one_file() {
    let project = project_with_own_cache();
    project.plugin("e", "echo");
    let daemon = project.daemon();
    project.await_plugin("e", "serving");
    project.plugin_bytes("e", &with_functions(MANY));
    send("KILL", compiling(daemon.pid()));
    let row = project.await_plugin("e", "broken");
    assert!(row["reason"].as_str().unwrap().contains("was killed (SIGKILL)"), "{row}");
    let output = project.jobq(&["enqueue", "e", "[1]", "--wait=5m"]);
    assert_eq!((output.code, output.stdout.as_str()), (0, "[1]\n"), "the old version serves");
    project.plugin("e", "version_two");
    project.await_plugin("e", "serving");
    daemon.stop();
}

#[gate_test]
fn the_old_version_keeps_its_settings_while_the_new_one_compiles() {
    let project = project_with_own_cache();
    let configure = |colour: &str| {
        let settings = format!("[plugins]\ncache_dir = 'own'\n[jobs.e]\nenv = {{ COLOUR = '{colour}' }}\n");
        fs::write(project.path("jobq.toml"), settings).unwrap();
    };
    let run = || project.jobq(&["enqueue", "e", "{}", "--wait=5m"]).stdout;
    configure("red");
    project.plugin("e", "env");
    let daemon = project.daemon();
    project.await_plugin("e", "serving");

    project.plugin_bytes("e", &with_functions(MANY));
    let compiler = compiling(daemon.pid());
    send("STOP", compiler);
    configure("green");
    project.await_settings_problem("until its new plugin serves");
    assert!(run().contains("red"));

    project.plugin("e", "env");
    eventually("the settings to apply with the restored version", || run().contains("green").then_some(()));
    daemon.stop();
}

#[test]
fn a_daemon_that_is_killed_leaves_no_compiler() {
    let project = project_with_own_cache();
    project.plugin_bytes("slow", &with_functions(MANY));
    let daemon = project.daemon();
    let compiler = compiling(daemon.pid());
    daemon.kill();
    await_end_of(compiler);
}

#[gate_test]
fn a_daemon_that_is_stopped_does_not_wait_for_its_compiler() {
    let project = project_with_own_cache();
    project.plugin_bytes("slow", &with_functions(MANY));
    let mut daemon = project.daemon();
    let compiler = compiling(daemon.pid());
    eventually("the compiler to ignore SIGTERM", || catches_term(compiler).then_some(()));
    // Signal both processes, because systemd by default signals every process of a service.
    send("TERM", compiler);
    daemon.signal("TERM");
    assert!(daemon.await_end().success(), "{}", daemon.log());
    await_end_of(compiler);
    assert!(!daemon.log().contains("does not load"), "{}", daemon.log());
}

#[test]
fn an_interrupted_command_ends_its_compiler() {
    let project = project_with_own_cache();
    fs::write(project.path("slow.wasm"), with_functions(MANY)).unwrap();
    let mut command = project.command(&["plugin", "run", "slow.wasm", "{}"]);
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let compiler = compiling(child.id());
    // Use SIGTERM, because a test runner in the background may ignore SIGINT, and the command would inherit that.
    send("TERM", child.id());
    child.wait().unwrap();
    await_end_of(compiler);
}

#[gate_test]
fn a_daemon_never_compiles_with_an_executable_that_replaced_its_own() {
    let project = project_with_own_cache();
    let copy = project.path("jobq");
    // Don't use `fs::copy`. A process that another test forks meanwhile would inherit the descriptor until it calls
    // `exec`, and Linux refuses to execute a file that is open for writing (`ETXTBSY`).
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_jobq")).arg(&copy).status().unwrap().success());
    let mut command = project.prepare(Command::new(&copy));
    command.arg("run");
    let mut daemon = project.start(command);
    daemon.await_line(STARTED);

    // An identical copy is accepted. On macOS, every `cargo run` replaces the executable with one.
    assert!(Command::new("cp").arg("-p").arg(&copy).arg(project.path("same")).status().unwrap().success());
    fs::rename(project.path("same"), &copy).unwrap();
    project.plugin("one", "version_one").await_plugin("one", "serving");

    fs::write(project.path("new"), "an upgrade").unwrap();
    fs::rename(project.path("new"), &copy).unwrap();
    project.plugin("e", "echo");
    if cfg!(all(target_os = "linux", not(feature = "portable"))) {
        project.await_plugin("e", "serving");
    } else {
        let plugin = project.await_plugin("e", "broken").to_string();
        assert!(plugin.contains("has been replaced since this process started; restart it"), "{plugin}");
    }
    daemon.stop();
}

#[gate_test]
fn a_cached_plugin_serves_while_every_compiler_is_busy() {
    let project = project_with_own_cache();
    project.plugin("cached", "echo");
    let daemon = project.daemon();
    project.await_plugin("cached", "serving");
    fs::remove_file(project.path("plugins/cached.wasm")).unwrap();

    // Two small and two large files occupy all four compilers, which are frozen so that they never finish.
    for (number, functions) in [6_000, 6_001, MANY, MANY + 1].into_iter().enumerate() {
        project.plugin_bytes(&format!("slow{number}"), &with_functions(functions));
        eventually("another compiler", || {
            let compilers = compilers(daemon.pid());
            compilers.iter().for_each(|compiler| send("STOP", *compiler));
            (compilers.len() > number).then_some(())
        });
    }
    let frozen = compilers(daemon.pid());
    project.plugin("again", "echo");
    assert_eq!(project.jobq(&["enqueue", "again", "[1]", "--wait=5m"]).stdout, "[1]\n");
    frozen.into_iter().for_each(|compiler| send("KILL", compiler));
    daemon.stop();
}

#[gate_test]
fn a_compilation_is_stopped_when_its_file_is_replaced_or_removed() {
    let project = project_with_own_cache();
    let daemon = project.daemon();
    project.plugin_bytes("slow", &with_functions(MANY));
    let first = compiling(daemon.pid());
    // A frozen compiler never finishes, so only the daemon can end it.
    send("STOP", first);
    project.plugin_bytes("slow", &with_functions(MANY + 1));
    await_end_of(first);

    let second = compiling(daemon.pid());
    send("STOP", second);
    fs::remove_file(project.path("plugins/slow.wasm")).unwrap();
    await_end_of(second);
    assert!(!daemon.log().contains("does not load"), "{}", daemon.log());
    daemon.stop();
}

#[slow_test]
fn a_long_compilation_and_its_failure_are_reported_to_a_waiting_command() {
    let project = project_with_own_cache();
    let mut daemon = project.daemon();
    project.plugin_bytes("slow", &with_functions(MANY));
    let compiler = compiling(daemon.pid());
    send("STOP", compiler);
    let mut waiting = project.start(project.command(&["enqueue", "slow", "{}", "--wait=5m"]));
    waiting.await_line("the plugin of `slow` is being compiled");
    daemon.await_line("plugin `slow.wasm` is still compiling, after");

    send("KILL", compiler);
    waiting.await_line("the process that compiled it was killed");
    assert_eq!(waiting.await_end().code(), Some(5));
    daemon.stop();
}

#[test]
fn imports_are_checked_before_compiling() {
    let mut component = wat::parse_str(r#"(component (import "acme:tools/gears" (func)))"#).unwrap();
    // Compiling would fail on this function, which leaves a value on the stack but is declared to return nothing.
    component.extend(section(1, &module(&[vec![0, 0x41, 1, 0x0b]], 0x60, &[0, 0])));
    for compiler in [Compiler::in_process(), jobq_with(CompileLimits::default())] {
        let error = compile(&component, &compiler).to_string();
        assert!(error.contains("It imports `acme:tools/gears`"), "{error}");
    }
}

#[slow_test]
fn a_changed_component_takes_intact_functions_from_the_cache() {
    let dir = tempfile::tempdir().unwrap();
    let sandbox = sandbox();
    let cache = Cache::open(&CacheOptions::new(dir.path().join("cache"), Some(dir.path().join("key"))));
    let compiler = jobq_with(CompileLimits::default());
    let first = with_functions(8_000);
    let second = [with_functions(8_000), section(0, b"\x04more")].concat();
    let functions = || {
        let files = fs::read_dir(dir.path().join("cache")).unwrap().map(|entry| entry.unwrap().path());
        let mut files: Vec<_> = files.filter(|path| path.extension().is_some_and(|it| it == "functions")).collect();
        files.sort();
        files
    };
    let file = dir.path().join("plugin.wasm");
    let load = |component: &[u8]| {
        fs::write(&file, component).unwrap();
        load_file(&file, Metering::Time, &sandbox, &cache, &compiler).map(drop)
    };
    load(&first).unwrap();
    let written = functions();
    assert_eq!(written.len(), 1);
    let last_use = || fs::metadata(&written[0]).unwrap().modified().unwrap();
    let unused = || fs::File::options().write(true).open(&written[0]).unwrap().set_modified(SystemTime::UNIX_EPOCH);
    unused().unwrap();
    load(&second).unwrap();
    assert_ne!(last_use(), SystemTime::UNIX_EPOCH);
    functions().iter().filter(|path| **path != written[0]).for_each(|path| fs::remove_file(path).unwrap());
    let mut bytes = fs::read(&written[0]).unwrap();
    let blobs = bytes.len() / 2;
    bytes[..blobs].fill(0);
    fs::write(&written[0], bytes).unwrap();
    load(&[second, section(0, b"\x04more")].concat()).unwrap();
    assert_eq!(functions().len(), 2, "what was damaged was compiled again");
}

#[gate_test]
fn a_component_that_takes_too_much_memory_or_time_to_compile_names_the_limit() {
    let project = TestProject::new("");
    project.plugin_bytes("large", &with_functions(MANY));
    for (setting, limit, remedy) in [
        ("compiler_memory = '64MiB'", "needs more than 64.0 MiB", "`compiler_memory = \"128MiB\"`"),
        ("compiler_cpu_time = '1s'", "takes more than 1s of CPU time", "`compiler_cpu_time = \"2s\"`"),
    ] {
        fs::write(project.path("jobq.toml"), format!("[plugins]\n{setting}")).unwrap();
        let output = project.jobq(&["plugin", "inspect", "plugins/large.wasm"]);
        assert!(output.stderr.contains(limit) && output.stderr.contains(remedy), "{output:?}");
    }
}

#[test]
fn a_compiler_that_crashes_or_is_missing_is_reported() {
    let echo = fs::read(guest("echo")).unwrap();
    let run = |program: &str, args: &[&str]| {
        compile(&echo, &Compiler::child_process(program, args, CompileLimits::default()))
    };
    let crash = run("/bin/sh", &["-c", "echo sad >&2; kill -SEGV $$"]);
    assert_matches!(crash, LoadFileError::NotCompiled(CompileError::Crashed { .. }));
    assert!(crash.to_string().contains("was terminated by signal 11; please report this bug: sad"), "{crash}");
    let panic = run("/bin/sh", &["-c", "echo 'at the disco' >&2; exit 101"]).to_string();
    assert_eq!(panic, "the compiler panicked; please report this bug: at the disco");
    let missing = run("/nonexistent", &[]).to_string();
    assert!(missing.starts_with("cannot start `/nonexistent` to compile it: No such file"), "{missing}");
}

#[test]
fn what_a_compiler_finds_invalid_reads_as_in_the_process_itself() {
    let mut invalid = fs::read(guest("echo")).unwrap();
    // The function is invalid, because it leaves a value on the stack but is declared to return nothing.
    invalid.extend(section(1, &module(&[vec![0, 0x41, 1, 0x0b]], 0x60, &[0, 0])));
    let in_process = compile(&invalid, &Compiler::in_process()).to_string();
    assert!(in_process.starts_with("this is not valid WebAssembly"), "{in_process}");
    assert_eq!(compile(&invalid, &jobq_with(CompileLimits::default())).to_string(), in_process);
}

fn jobq_with(limits: CompileLimits) -> Compiler {
    Compiler::child_process(env!("CARGO_BIN_EXE_jobq"), ["compile-plugin"], limits)
}

/// The error for a component that doesn't load.
fn compile(component: &[u8], compiler: &Compiler) -> LoadFileError {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("plugin.wasm");
    fs::write(&file, component).unwrap();
    load_file(&file, Metering::Time, &sandbox(), &Cache::none(), compiler).err().expect("it does not load")
}

fn sandbox() -> Sandbox {
    Sandbox::new(SandboxOptions { slots: 1, max_memory: 64 << 20, ..Default::default() }).unwrap()
}

/// Waits until `parent` has a compiler process, and returns that process's id.
pub(crate) fn compiling(parent: u32) -> u32 {
    eventually("a plugin to be compiled", || compilers(parent).pop())
}

pub(crate) fn compilers(parent: u32) -> Vec<u32> {
    needs_linux("/proc");
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let ids = processes.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    ids.filter(|id| stat(*id).is_some_and(|(_, of)| of == parent) && command(*id).contains("compile-plugin")).collect()
}

pub(crate) fn await_end_of(process: u32) {
    // The process stays a zombie if no init process reaps it.
    eventually("the compiler to end", || stat(process).is_none_or(|(state, _)| state == "Z").then_some(()));
}

/// The state and the parent of a process.
fn stat(process: u32) -> Option<(String, u32)> {
    let stat = fs::read_to_string(Path::new("/proc").join(process.to_string()).join("stat")).ok()?;
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    Some((fields.next()?.to_owned(), fields.next()?.parse().ok()?))
}

/// Returns whether a process has a handler for SIGTERM.
fn catches_term(process: u32) -> bool {
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
    caught.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & (1 << 14) != 0)
}

fn command(process: u32) -> String {
    let line = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&line).replace('\0', " ")
}

pub(crate) fn send(signal: &str, process: u32) {
    let status = Command::new("kill").args([&format!("-{signal}"), &process.to_string()]).status().unwrap();
    assert!(status.success());
}

/// Returns a handler that contains a module with `count` unused functions.
pub(crate) fn with_functions(count: u32) -> Vec<u8> {
    let body = |number: u32| {
        let mut body = vec![0, 0x20, 0];
        for term in 0..20 {
            body.push(0x41);
            leb(number % 8192 + term, &mut body);
            // Alternate between `i32.add` and `i32.mul`.
            body.extend([0x6a + 2 * u8::from(term % 2 == 0), 0x20, 0, 0x73]);
        }
        body.push(0x0b);
        body
    };
    let bodies: Vec<_> = (0..count).map(body).collect();
    let mut component = fs::read(guest("echo")).unwrap();
    component.extend(section(1, &module(&bodies, 0x60, &[1, 0x7f, 1, 0x7f])));
    component
}

/// A core module with functions of one type.
fn module(bodies: &[Vec<u8>], form: u8, signature: &[u8]) -> Vec<u8> {
    let count = bodies.len() as u32;
    let mut functions = Vec::new();
    let mut code = Vec::new();
    leb(count, &mut functions);
    functions.extend(bodies.iter().map(|_| 0));
    leb(count, &mut code);
    for body in bodies {
        leb(body.len() as u32, &mut code);
        code.extend(body);
    }
    let types = [&[1, form], signature].concat();
    [b"\0asm\x01\0\0\0".to_vec(), section(1, &types), section(3, &functions), section(10, &code)].concat()
}

fn section(id: u8, content: &[u8]) -> Vec<u8> {
    let mut section = vec![id];
    leb(content.len() as u32, &mut section);
    section.extend(content);
    section
}

fn leb(mut value: u32, to: &mut Vec<u8>) {
    // Signed constants need a spare bit, so they get a byte more.
    loop {
        let byte = (value & 0x7f) as u8;
        value >>= 7;
        if value == 0 && byte < 0x40 {
            return to.push(byte);
        }
        to.push(byte | 0x80);
    }
}
