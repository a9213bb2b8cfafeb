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

	// Goroutines is the number of goroutines that this attempt has, including the caller.
	Goroutines() int
	// Yield lets the other goroutines run until they block. It doesn't wait long for one that never does.
	Yield()

	// EnqueueIn adds a job to a step, or to the attempt if step is empty, and returns its id. Handlers call
	// Context.Enqueue.
	EnqueueIn(step string, job FollowUp) (string, error)
	// RoundTrip sends a request. Handlers call Context.Send or use net/http.
	RoundTrip(Request) (Response, *HTTPError)
	// BeginStep begins a step. Handlers call Step.
	BeginStep(name string) (Started, *StepError)
	// FinishStep stores the value of a step. If isOrdered is true, the step becomes part of the history.
	FinishStep(name string, value []byte, isOrdered bool) *StepError
	// FailStep stores why a step failed, and drops its jobs. isOrdered is as for FinishStep.
	FailStep(name string, failure StepFailure, isOrdered bool) *StepError
	// StepHistory returns the waits and the ordered steps that earlier attempts have ended, in that order.
	StepHistory() ([]string, *StepError)
	// RetryStep lets the next attempt run a failed step again.
	RetryStep(name string) *StepError
	// ForgetStep deletes a step. Handlers call Context.Forget.
	ForgetStep(name string) *StepError
	// SleepStep returns once the sleep is over, and ends the attempt before that. Handlers call Context.Sleep.
	SleepStep(name string, duration time.Duration)
	// FirstStep returns the first wait that is over, and ends the attempt if none is. Handlers call WaitForSignal,
	// WaitForJobs or Context.WaitForFirst.
	FirstStep(waits []Wait) (WaitOutcome, *StepError)
}

// Started is a step that has begun.
type Started struct {
	// Value is what an earlier attempt stored, or nil.
	Value []byte
	// Failure is the failure that an earlier attempt has moved past, or nil. Without either, the step is to be run.
	Failure *CaughtFailure
	// Interrupted is the number of earlier attempts that began the step and didn't finish it.
	Interrupted uint32
}

// StepFailure is the error of a step as the host stores it.
type StepFailure struct {
	Message string
	// Details is what the SDK needs in order to rebuild the error.
	Details string
}

// CaughtFailure is a failure that the handler has moved past.
type CaughtFailure struct {
	StepFailure
	// CaughtBy is the step or wait with which the handler went on.
	CaughtBy string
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
