//! One script for each rule and limit.

use jobq_sandbox::StepLimits;

use crate::script::{Attempt, Call, LONG_MS, SHORT_MS, Script, Step, Thrown, Wait, WaitKind};

pub(crate) fn scripts() -> Vec<Script> {
    [limits(), tries(), waits(), changes()].into_iter().flatten().collect()
}

fn limits() -> Vec<Script> {
    let steps = |count, size| Call::Steps { count, size };
    let filling = StepLimits::TOTAL / StepLimits::VALUE;
    let all = || steps(StepLimits::STEPS, 2);
    vec![
        script("the most steps", [run([all()])]),
        script("a step too many", [run([all(), step("a")])]),
        script("a wait too many", [run([all(), sleep("a")])]),
        script("a patch too many", [run([all(), patched("a")])]),
        script("the largest value", [run([steps(1, StepLimits::VALUE)])]),
        script("a value that is too large", [run([steps(1, StepLimits::VALUE + 1)])]),
        script("the most data", [run([steps(filling, StepLimits::VALUE)])]),
        script("too much data", [run([steps(filling, StepLimits::VALUE), step("a")])]),
        script("the longest name", [run([step(&"n".repeat(StepLimits::NAME))])]),
        script("a name that is too long", [run([step(&"é".repeat(StepLimits::NAME / 2 + 1))])]),
        script("an empty name", [run([step("")])]),
        script("a name that is used twice", [run([step("a"), step("a")])]),
    ]
}

fn tries() -> Vec<Script> {
    let throwing = |thrown| run([Call::Step(Step { throws: Some(thrown), ..Step::new("a") }), step("b")]);
    let once = |calls| Call::Step(Step { once: true, calls, ..Step::new("a") });
    let crashing = |calls| Attempt { crash_in: Some("a".to_owned()), ..run([calls]) };
    vec![
        script("a step uses its tries", vec![throwing(Thrown::RetryAfter); 4]),
        script("a snooze uses no try", vec![throwing(Thrown::Snooze); 5]),
        script("a fatal error is final", [throwing(Thrown::Fatal)]),
        script("an interrupted step runs again", [crashing(step("a")), run([step("a")])]),
        script("an interrupted step_once", [crashing(once(vec![])), run([once(vec![])])]),
        script("a step inside a step_once", [run([once(vec![step("b")])])]),
        script("a patch inside a step_once", [run([once(vec![patched("b")])])]),
    ]
}

fn waits() -> Vec<Script> {
    let signal = |name, ms| Wait::new(WaitKind::Signal, name, ms);
    let race = || run([Call::Wait { waits: vec![signal("a", None), signal("b", Some(LONG_MS))] }, sleep("c")]);
    let sent = |name: &str, attempt| Attempt { signals: vec![name.to_owned()], ..attempt };
    let jobs = || wait(Wait::new(WaitKind::Jobs, "b", None));
    let fan_out = || run([Call::Step(Step { children: 2, ..Step::new("a") }), jobs()]);
    vec![
        script("a race keeps its winner", [race(), sent("b", race()), sent("a", race())]),
        script("a signal times out", vec![run([wait(signal("a", Some(SHORT_MS)))]); 2]),
        script("children end", [fan_out(), Attempt { cancels: true, ..fan_out() }]),
        script("a wait for an uncommitted job", [run([Call::Enqueue, jobs()])]),
        script("a signal after an uncommitted job", [run([Call::Enqueue, wait(signal("a", None))])]),
        script("a wait inside a step", [run([Call::Step(Step { calls: vec![sleep("b")], ..Step::new("a") })])]),
    ]
}

fn changes() -> Vec<Script> {
    let retire = || Call::Retire { name: "p".to_owned() };
    let first = |call| run([call, step("a"), sleep("b")]);
    let unguarded = || run([step("a"), sleep("b"), step("c")]);
    vec![
        script("a removed step", [first(step("z")), unguarded()]),
        script("a step becomes a wait", [unguarded(), run([sleep("a"), sleep("b")])]),
        script("a wait becomes a step", [unguarded(), run([step("a"), step("b")])]),
        script("a patch that comes too late", [unguarded(), first(patched("p"))]),
        script("old code after a patch", [first(patched("p")), unguarded(), first(patched("p"))]),
        script("a retired patch", [first(patched("p")), first(retire())]),
        script("a retired patch that is removed", [first(retire()), unguarded()]),
        script("a retired patch that is restored", [first(retire()), first(patched("p"))]),
    ]
}

fn script(name: &str, attempts: impl Into<Vec<Attempt>>) -> Script {
    Script { name: name.to_owned(), attempts: attempts.into() }
}

fn run(calls: impl Into<Vec<Call>>) -> Attempt {
    Attempt { calls: calls.into(), ..Attempt::default() }
}

fn step(name: &str) -> Call {
    Call::Step(Step::new(name))
}

fn sleep(name: &str) -> Call {
    wait(Wait::new(WaitKind::Sleep, name, Some(SHORT_MS)))
}

fn wait(wait: Wait) -> Call {
    Call::Wait { waits: vec![wait] }
}

fn patched(id: &str) -> Call {
    Call::Patched { name: id.to_owned() }
}
