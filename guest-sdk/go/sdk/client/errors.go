package client

import (
	"fmt"
	"time"
)

// Code is the kind of an [Error]. Test for one with [errors.Is]:
//
//	if errors.Is(err, client.ErrNotFound) {
type Code string

func (code Code) Error() string {
	return string(code)
}

// The codes of the HTTP API. A call that needs no daemon uses them in the same way. Later versions may add more.
const (
	ErrBadRequest        Code = "bad_request"        // An argument or an option is invalid.
	ErrUnauthorized      Code = "unauthorized"       // The daemon needs a valid token.
	ErrForbidden         Code = "forbidden"          // The token, or the PostgreSQL role, lacks a permission.
	ErrNotFound          Code = "not_found"          // The job, its type or one of its parents doesn't exist.
	ErrWrongState        Code = "wrong_state"        // The state of the job, or of a parent, doesn't allow this.
	ErrOverCeiling       Code = "over_ceiling"       // An option exceeds the ceiling of a deployed type.
	ErrKeyConflict       Code = "key_conflict"       // The IdempotencyKey was used for a different job.
	ErrJobFinished       Code = "job_finished"       // The signal's job has completed or was cancelled.
	ErrSignalTooLate     Code = "signal_timed_out"   // The job's wait for the signal has timed out.
	ErrAmbiguousSignal   Code = "ambiguous_signal"   // The key's holder has a successor, and isn't waiting for the signal.
	ErrConflictingSignal Code = "conflicting_signal" // The job already has the signal, with another value.
	ErrTooManySignals    Code = "too_many_signals"   // The job already has 100 signals.
	ErrTooLarge          Code = "too_large"          // The payload or the signal's value is too large.
	ErrTooManyRequests   Code = "too_many_requests"  // The queue is full.
	ErrDatabaseLocked    Code = "database_locked"    // A transaction, possibly your own, holds SQLite's write lock.
	ErrUnavailable       Code = "unavailable"        // The daemon or a proxy is failing. It matches any such status.
)

// The codes that only the client reports.
const (
	ErrConnectionFailed   Code = "connection_failed"   // No response arrived.
	ErrUnexpectedResponse Code = "unexpected_response" // Something other than the daemon has responded.
	ErrQueueNotFound      Code = "queue_not_found"     // The transaction's database lacks the queue's tables.
	ErrUnsafeConnection   Code = "unsafe_connection"   // The SQLite connection needs the setting in the hint.
)

// Error describes a failed call. A call can also return a [JobFailedError], the context's error from [Client.Wait], or
// an error from your database driver.
type Error struct {
	// Code is the kind of the error.
	Code Code
	// Status is the status of the HTTP response, or zero if there was none.
	Status int
	// Detail describes the problem.
	Detail string
	// Hint describes the remedy. It may be empty.
	Hint string
	// OutcomeUnknown is true if the call may have taken effect, because the response to a request was lost. If it is
	// false, the call has changed nothing.
	OutcomeUnknown bool
	// Err is the cause, such as a network error or [context.Canceled]. It may be nil.
	Err error

	retryAfter time.Duration
}

func (e *Error) Error() string {
	message := "jobq: " + e.Detail
	if e.Err != nil {
		message += ": " + e.Err.Error()
	}
	if e.Hint != "" {
		message += " (" + e.Hint + ")"
	}
	if e.OutcomeUnknown {
		message += "; the request may have been carried out"
	}
	return message
}

// Is reports whether target is the error's [Code].
func (e *Error) Is(target error) bool {
	if target == ErrUnavailable && e.Status >= 500 {
		return e.Code != ErrDatabaseLocked
	}
	return target == e.Code
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error {
	return e.Err
}

// JobFailedError is returned by [Client.Wait] for a job that is dead or cancelled.
type JobFailedError struct {
	Job *Job
}

func (e *JobFailedError) Error() string {
	message := fmt.Sprintf("jobq: job %s is %s", e.Job.ID, e.Job.Status)
	if e.Job.Error != "" {
		message += ": " + e.Job.Error
	}
	return message
}

func invalid(format string, arguments ...any) *Error {
	return &Error{Code: ErrBadRequest, Detail: fmt.Sprintf(format, arguments...)}
}
