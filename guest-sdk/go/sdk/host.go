package jobq

import (
	"encoding/json"
	"time"
)

// Host is what a Context calls: jobq, or a Fake in tests.
type Host interface {
	// Now is the current time.
	Now() time.Time
	// Remaining is the time left before the host stops this attempt.
	Remaining() time.Duration
	// IsCancelled reports whether this job was cancelled.
	IsCancelled() bool
	// OnCancel arranges for cancel to be called once this job is cancelled. Handlers call Context.Done.
	OnCancel(cancel func())
	// Progress reports a percentage from 0 to 100 and a short message.
	Progress(percent uint8, message string)

	// EnqueuedAt is when the job was enqueued.
	EnqueuedAt() time.Time
	// ScheduledAt is when this attempt was due.
	ScheduledAt() time.Time
	// StartedAt is when this attempt started.
	StartedAt() time.Time
	// Timeout is the time limit of this attempt.
	Timeout() time.Duration
	// MemoryLimit is the memory limit of this attempt, in bytes.
	MemoryLimit() uint64
	// FuelLimit is the fuel limit of this attempt, or false if fuel isn't limited.
	FuelLimit() (uint64, bool)

	// AwaitIdle returns once all other goroutines of this attempt are blocked.
	AwaitIdle()
	// Warn writes a warning to the job's log. Handlers use log/slog.
	Warn(message string)
	// WithholdResult makes the job complete without a result. The SDK calls it if the result can't be written as JSON.
	WithholdResult(reason string)

	// EnqueueIn adds a job to a step, or to the attempt if step is empty, and returns its id. Handlers call
	// Context.Enqueue.
	EnqueueIn(step string, job FollowUp) (string, error)
	// RoundTrip sends a request. Handlers call Context.Send or use net/http.
	RoundTrip(Request) (Response, *HTTPError)

	// The remaining methods are those of the interface `workflow` in wit/handler.wit. Handlers call Step, Context.Sleep
	// and the like. A call that the host refuses ends the attempt, and doesn't return.

	// BeginStep begins a try of a step, or returns its outcome. parent is the step that contains it, or empty.
	BeginStep(name, parent string, isOnce bool) StepState
	// FinishStep stores the value of a step.
	FinishStep(name string, value []byte)
	// FailStep stores that a try has failed, and returns the stored failure if it is final. If tries is 0, the default
	// applies.
	FailStep(name string, failure StepFailure, retry Answer, tries uint32) *StepFailure
	// StepHistory returns the steps and waits that ended in earlier attempts, in the order in which they ended.
	StepHistory() []string
	// ReachSteps reports steps and waits that the handler has reached.
	ReachSteps(names []string)
	// IsPatched reports whether the job takes the new branch of a change. With isRetired, it stands for retire-patch.
	IsPatched(id, parent string, isRetired bool) bool
	// Abort ends the attempt, and makes the job dead.
	Abort(message string)
	// Diverge ends the attempt as one that has left its history.
	Diverge(message string)
	// AwaitWaits returns the first wait that is over, and ends the attempt if none is.
	AwaitWaits(waits []Wait) WaitOutcome
	// PollWaits returns the first wait that is over, or else nil and the time after which to ask again.
	PollWaits(waits []Wait) (*WaitOutcome, time.Duration)
}

// StepStateKind says what to do with a step.
type StepStateKind uint8

const (
	// StepOpen: run the step.
	StepOpen StepStateKind = iota
	// StepFinished: the step has a value.
	StepFinished
	// StepHasFailed: the step has failed, and won't be tried again.
	StepHasFailed
	// StepBackoff: the next try isn't due yet.
	StepBackoff
)

// StepState is what the host answers when a step begins.
type StepState struct {
	Kind StepStateKind
	// Value is the JSON text of a finished step.
	Value []byte
	// Failure is why a step has failed.
	Failure StepFailure
}

// StepFailure is a StepFailed as the host stores it.
type StepFailure struct {
	Name    string
	Message string
	// Code is JSON text, or empty.
	Code   string
	Status int
}

// WaitOutcome is how the first of several waits ended.
type WaitOutcome struct {
	// Index is the position of the wait in the list.
	Index int
	// Signal is the value of the signal, or nil for a timeout or another kind of wait.
	Signal json.RawMessage
	// Jobs are the finished jobs, if it is a wait for jobs.
	Jobs []FinishedJob[json.RawMessage]
}
