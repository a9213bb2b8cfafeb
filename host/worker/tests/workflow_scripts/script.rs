//! The format of a script, which the tests of all SDKs read.

use serde::Serialize;

/// A duration that is over by the next attempt, which starts two hours later.
pub(crate) const SHORT_MS: u64 = 3_600_000;

/// A duration that outlasts every script.
pub(crate) const LONG_MS: u64 = 100 * SHORT_MS;

/// The life of one job, whose steps have three tries.
#[derive(Serialize)]
pub(crate) struct Script {
    pub(crate) name: String,
    pub(crate) attempts: Vec<Attempt>,
}

#[derive(Clone, Default, Serialize)]
pub(crate) struct Attempt {
    /// The signals that are sent just after the previous attempt. Each has its name as its value.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) signals: Vec<String>,
    /// Whether the children of all finished steps are cancelled then.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) cancels: bool,
    /// The step whose work succeeds, but whose value isn't stored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) crash_in: Option<String>,
    /// What the handler does. It differs between attempts if its code has changed.
    pub(crate) calls: Vec<Call>,
    /// What the handler has observed.
    pub(crate) answers: Vec<String>,
    /// `completed`, `suspended`, `stuck`, `dead` or `crashed`.
    pub(crate) end: &'static str,
}

#[derive(Clone, Serialize)]
#[serde(tag = "op", rename_all = "snake_case")]
pub(crate) enum Call {
    /// Answers `ran NAME` when its work begins, and then `NAME ok` or `NAME failed`.
    Step(Step),
    /// Runs this many steps, named by their number. Each value is a string whose JSON has `size` bytes.
    Steps {
        count: usize,
        size: usize,
    },
    /// Answers `NAME over`, `NAME got VALUE`, `NAME timed out` or `NAME ended STATUSES` for the first that is over.
    Wait {
        waits: Vec<Wait>,
    },
    /// Enqueues a job, and adds it to those that a wait for jobs covers.
    Enqueue,
    /// Answers `ID true` or `ID false`.
    Patched {
        name: String,
    },
    Retire {
        name: String,
    },
}

#[derive(Clone, Default, Serialize)]
pub(crate) struct Step {
    pub(crate) name: String,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) once: bool,
    /// What its work does first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) calls: Vec<Call>,
    /// How many jobs it then enqueues. Its value is their ids, which every later wait for jobs covers.
    pub(crate) children: usize,
    /// What it throws instead of returning that value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) throws: Option<Thrown>,
}

/// A delay is [`SHORT_MS`].
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Thrown {
    RetryAfter,
    Snooze,
    Fatal,
}

#[derive(Clone, Serialize)]
pub(crate) struct Wait {
    pub(crate) kind: WaitKind,
    pub(crate) name: String,
    /// The length of a sleep, or the timeout of a signal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ms: Option<u64>,
}

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WaitKind {
    Sleep,
    Signal,
    Jobs,
}

impl Step {
    pub(crate) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }
}

impl Wait {
    pub(crate) fn new(kind: WaitKind, name: &str, ms: Option<u64>) -> Self {
        Self { kind, name: name.to_owned(), ms }
    }
}
