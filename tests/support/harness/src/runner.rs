//! Collects the tests of a binary and runs each on its backends.

use std::cell::Cell;
use std::process::ExitCode;
use std::sync::{LazyLock, Mutex};
use std::time::Instant;
use std::{env, panic, thread};

use libtest_mimic::{Arguments, Completion, Failed, Trial};

use crate::postgres;
use crate::skip::Skipped;
use crate::timings::Timings;

/// If this variable is set, a skipped test fails, and [gate tests](macro@crate::gate_test) run. CI sets it.
const NO_SKIP: &str = "JOBQ_TEST_NO_SKIP";

/// How many tests run at the same time, unless `--test-threads` is given. Many spend their time waiting for a timer.
const TESTS_PER_CORE: usize = 2;

static TIMINGS: LazyLock<Mutex<Timings>> = LazyLock::new(Mutex::default);

/// Where a test keeps its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backend {
    /// A SQLite file.
    Sqlite,
    /// A schema on the [shared server](crate::postgres::url).
    Postgres,
    /// The reference model.
    Memory,
}

thread_local! {
    static BACKEND: Cell<Option<Backend>> = const { Cell::new(None) };
}

impl Backend {
    /// The backend of the running test.
    ///
    /// # Panics
    /// On any thread but the test's own.
    pub fn current() -> Self {
        BACKEND.get().expect("only a test's own thread knows its backend")
    }
}

/// When a test runs by default.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub enum Tier {
    /// Always.
    Quick,
    /// Only if `JOBQ_TEST_NO_SKIP` is set.
    Gate,
    /// Never.
    Slow,
}

#[doc(hidden)]
pub struct Test {
    pub path: &'static str,
    pub function: fn(),
    pub tier: Tier,
}

impl Test {
    /// Returns the test's path without the name of its binary.
    fn name(&self) -> &'static str {
        let (_binary, name) = self.path.split_once("::").unwrap();
        name
    }

    fn trial(&self, name: String, backend: Backend, may_skip: bool) -> Trial {
        let module = self.name().rsplit_once("::").map_or("", |(module, _)| module);
        let function = self.function;
        let trial = Trial::ignorable_test(name.clone(), move || {
            let started = Instant::now();
            let completion = run_one(name.clone(), function, backend, may_skip)?;
            TIMINGS.lock().unwrap().add(module, &name, started.elapsed());
            Ok(completion)
        });
        let is_ignored = match self.tier {
            Tier::Quick => false,
            Tier::Gate => may_skip,
            Tier::Slow => true,
        };
        trial.with_ignored_flag(is_ignored)
    }
}

inventory::collect!(Test);

#[doc(hidden)]
#[macro_export]
macro_rules! register {
    ($function:ident, $tier:ident) => {
        $crate::inventory::submit! {
            $crate::Test {
                path: concat!(module_path!(), "::", stringify!($function)),
                function: $function,
                tier: $crate::Tier::$tier,
            }
        }
    };
}

/// Runs the tests that the command line selects, and prints the slowest ones to stderr.
///
/// A test in one of `modules` runs once per listed backend, with a suffix such as `::postgres`. The others run on SQLite.
/// A test in one of `slow_on_postgres` also runs on PostgreSQL, as a [slow test](macro@crate::slow_test).
///
/// # Panics
/// If a listed module has no tests.
pub fn run(modules: &[(&str, &[Backend])], slow_on_postgres: &[&str]) -> ExitCode {
    let mut arguments = Arguments::from_args();
    let cores = thread::available_parallelism().map_or(1, usize::from);
    arguments.test_threads.get_or_insert(TESTS_PER_CORE * cores);
    let may_skip = env::var_os(NO_SKIP).is_none();
    let conclusion =
        libtest_mimic::run(&arguments, trials(inventory::iter::<Test>, modules, slow_on_postgres, may_skip));
    eprint!("{}", TIMINGS.lock().unwrap().report());
    conclusion.exit_code()
}

fn trials<'a>(
    tests: impl IntoIterator<Item = &'a Test>,
    modules: &[(&str, &[Backend])],
    slow_on_postgres: &[&str],
    may_skip: bool,
) -> Vec<Trial> {
    let is_in = |name: &str, module: &str| name.starts_with(&format!("{module}::"));
    let mut trials = Vec::new();
    for test in tests {
        let name = test.name();
        let on = |backend| test.trial(format!("{name}::{backend:?}").to_lowercase(), backend, may_skip);
        if let Some((_, backends)) = modules.iter().find(|(module, _)| is_in(name, module)) {
            trials.extend(backends.iter().copied().map(on));
        } else if slow_on_postgres.iter().any(|module| is_in(name, module)) {
            trials.push(on(Backend::Sqlite));
            trials.push(on(Backend::Postgres).with_ignored_flag(true));
        } else {
            trials.push(test.trial(name.to_owned(), Backend::Sqlite, may_skip));
        }
    }
    for module in modules.iter().map(|(module, _)| module).chain(slow_on_postgres) {
        assert!(trials.iter().any(|trial| is_in(trial.name(), module)), "`{module}` has no tests");
    }
    trials.sort_by(|a, b| a.name().cmp(b.name()));
    trials
}

/// The thread has the name of the test, so that a panic message names it.
fn run_one(name: String, function: fn(), backend: Backend, may_skip: bool) -> Result<Completion, Failed> {
    let thread = thread::Builder::new().name(name).spawn(move || {
        BACKEND.set(Some(backend));
        if backend == Backend::Postgres {
            // If there is no server, skip now: a property test would catch the unwinding and report a failure.
            postgres::url();
        }
        function();
    })?;
    match thread.join().map_err(|panic| panic.downcast::<Skipped>()) {
        Ok(()) => Ok(Completion::Completed),
        Err(Ok(skipped)) if may_skip => Ok(Completion::ignored_with(skipped.0)),
        Err(Ok(skipped)) => Err(format!("skipped, which {NO_SKIP} forbids: {}", skipped.0).into()),
        Err(Err(panic)) => panic::resume_unwind(panic),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::skip;

    const TESTS: [Test; 2] = [
        Test { path: "it::store::a", function: || (), tier: Tier::Quick },
        Test { path: "it::storefront::b", function: || (), tier: Tier::Slow },
    ];

    #[test]
    fn a_skipped_test_is_ignored_or_fails_but_never_passes() {
        let run = |may_skip| run_one("test".into(), || skip("needs root"), Backend::Sqlite, may_skip);
        assert!(matches!(run(true), Ok(Completion::Ignored { reason: Some(reason) }) if reason == "needs root"));
        assert!(run(false).is_err_and(|failed| failed.message().unwrap().contains("needs root")));
    }

    #[test]
    #[should_panic = "on Memory"]
    fn a_test_sees_its_backend_and_its_panic_is_passed_on() {
        _ = run_one("test".into(), || panic!("on {:?}", Backend::current()), Backend::Memory, true);
    }

    #[test]
    fn a_listed_module_runs_once_per_backend() {
        let trials = trials(&TESTS, &[("store", &[Backend::Memory, Backend::Postgres])], &[], true);
        let names: Vec<_> = trials.iter().map(Trial::name).collect();
        assert_eq!(names, ["store::a::memory", "store::a::postgres", "storefront::b"]);
    }

    #[test]
    fn slow_tests_are_ignored_even_in_the_gate() {
        let trials = trials(&TESTS, &[], &["store"], false);
        let flags: Vec<_> = trials.iter().map(|trial| (trial.name(), trial.has_ignored_flag())).collect();
        assert_eq!(flags, [("store::a::postgres", true), ("store::a::sqlite", false), ("storefront::b", true)]);
    }

    #[test]
    fn a_gate_test_is_ignored_only_outside_the_gate() {
        let tests = [Test { path: "it::store::a", function: || (), tier: Tier::Gate }];
        assert!(trials(&tests, &[], &[], true)[0].has_ignored_flag());
        assert!(!trials(&tests, &[], &[], false)[0].has_ignored_flag());
    }

    #[test]
    #[should_panic = "`moved` has no tests"]
    fn a_listed_module_must_exist() {
        trials(&TESTS, &[("moved", &[Backend::Memory])], &[], true);
    }
}
