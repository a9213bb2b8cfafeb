//! The reasons to drop an instance that was meant to be reused.

/// Why an instance that could have been reused was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Discard {
    /// Its attempt failed, was stopped, snoozed or suspended its job.
    NotCompleted,
    /// Its attempt left an HTTP request open, or its response unread.
    OpenRequest,
    /// Its attempt left a file open.
    OpenFile,
    /// Its attempt left code waiting for a step or a wait that has lost a race.
    OpenWait,
    /// A task, such as a goroutine, was still runnable when its handler returned.
    RunningTask,
    /// Its attempt left something in `/tmp`.
    TmpFile,
    /// The handler's exit hooks have run.
    ExitHook,
    /// Work that an earlier attempt had left running has failed.
    LateError,
    /// One of its TCP connections has closed, has bytes in transit, or is still being made, or it has too many.
    Connection,
    /// It has too little room left below its memory limit.
    Memory,
    /// It has served as many attempts as an instance may.
    Count,
    /// It is as old as an instance may get.
    Age,
    /// No attempt has needed it for a while.
    Idle,
    /// Another attempt needed its slot.
    Evicted,
    /// Its plugin is no longer loaded, or one of its granted directories has been replaced.
    Replaced,
}

impl Discard {
    /// Every reason.
    pub const ALL: [Self; 15] = [
        Self::NotCompleted,
        Self::OpenRequest,
        Self::OpenFile,
        Self::OpenWait,
        Self::RunningTask,
        Self::TmpFile,
        Self::ExitHook,
        Self::LateError,
        Self::Connection,
        Self::Memory,
        Self::Count,
        Self::Age,
        Self::Idle,
        Self::Evicted,
        Self::Replaced,
    ];

    /// Returns the reason's name in metrics, such as `open_file`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::NotCompleted => "not_completed",
            Self::OpenRequest => "open_request",
            Self::OpenFile => "open_file",
            Self::OpenWait => "open_wait",
            Self::RunningTask => "running_task",
            Self::TmpFile => "tmp_file",
            Self::ExitHook => "exit_hook",
            Self::LateError => "late_error",
            Self::Connection => "connection",
            Self::Memory => "memory",
            Self::Count => "count",
            Self::Age => "age",
            Self::Idle => "idle",
            Self::Evicted => "evicted",
            Self::Replaced => "replaced",
        }
    }
}
