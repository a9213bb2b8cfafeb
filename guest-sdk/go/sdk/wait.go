package jobq

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"
)

// ErrSignalTimeout is wrapped by the error of a wait for a signal that timed out. If the handler returns it, the job
// is dead, because a retry would see the same timeout.
var ErrSignalTimeout = Fatal("timed out waiting for signal")

// Sleep waits durably, without occupying a worker. The duration counts from the first attempt that gets here.
//
// Sleep doesn't return until the duration has passed. Once no goroutine has a step to run, the host ends the attempt as
// snoozed, and the next attempt starts from the top. Deferred calls don't run, and recover has no effect. Once the
// duration has passed, Sleep returns ctx.Err().
//
// Steps and waits share one namespace. A wait inside a step makes the job dead.
func (ctx *Context) Sleep(name string, duration time.Duration) error {
	if _, err := ctx.wait([]Wait{After(name, duration)}); err != nil {
		return err
	}
	return ctx.Err()
}

// WaitForSignal waits for the signal with this name and returns its value, parsed from JSON. The timeout counts from
// the first attempt that gets here. Zero means no timeout, and a negative timeout has already expired.
//
// The wait is a step with the same name, so every later attempt gets the same value or timeout. Until there is an
// outcome, WaitForSignal doesn't return: the attempt ends as it does in Context.Sleep.
//
// It returns ErrSignalTimeout, or a fatal error if the value isn't a T.
func WaitForSignal[T any](ctx *Context, name string, timeout time.Duration) (T, error) {
	first, err := ctx.WaitForFirst(Signal(name, timeout))
	if err != nil {
		var none T
		return none, err
	}
	return SignalOf[T](first)
}

func (ctx *Context) wait(waits []Wait) (WaitOutcome, error) {
	if len(waits) == 0 {
		ctx.Abort("there is nothing to wait for; pass at least one wait to WaitForFirst")
	}
	answer, err := ctx.submit(&call{kind: waitCall, phase: waiting, waits: waits})
	return answer.wait, err
}

func signalTimeout(name string) error {
	return fmt.Errorf("%w `%s`", ErrSignalTimeout, name)
}

func parseSignal[T any](name string, text json.RawMessage) (T, error) {
	var value, none T
	if err := json.Unmarshal(text, &value); err != nil {
		return none, Fatal("the value of signal `%s` isn't what this handler expects: %v", name, err)
	}
	return value, nil
}

// FinalStatus is how a job ended.
type FinalStatus string

const (
	// StatusCompleted means that the job succeeded.
	StatusCompleted FinalStatus = "completed"
	// StatusDead means that the job failed and won't be retried.
	StatusDead FinalStatus = "dead"
	// StatusCancelled means that the job was cancelled.
	StatusCancelled FinalStatus = "cancelled"
)

// FinishedJob is a job that WaitForJobs waited for.
type FinishedJob[T any] struct {
	ID     string      `json:"id"`
	Status FinalStatus `json:"status"`
	// Result is the zero value if the job didn't complete or its result is empty. If the handler's module reads this
	// field but never Status or Error, a job that didn't complete makes the wait return a fatal error.
	Result T `json:"result"`
	// Error says why the job is dead or cancelled, if that is known.
	Error string `json:"error,omitempty"`
}

// WaitForJobs waits until all of these jobs have finished, and returns them in the order of ids, with their results
// parsed from JSON. Dead and cancelled jobs are returned too, so check each Status.
//
// Each job must have been created by a finished step of this job, or be a dependency whose type is listed in
// read_results in jobq.toml. The wait is a step with this name. While a job is unfinished, WaitForJobs doesn't return,
// like WaitForSignal.
//
// The job is dead if the host refuses an id, if there are more than 10,000, or if an earlier attempt passed others.
// WaitForJobs returns a fatal error if a result isn't a T.
func WaitForJobs[T any](ctx *Context, name string, ids []string) ([]FinishedJob[T], error) {
	first, err := ctx.WaitForFirst(Jobs(name, ids))
	if err != nil {
		return nil, err
	}
	return JobsOf[T](first)
}

// IgnoresStatus says that the handler reads the Result of a FinishedJob, but never its Status or Error. The bindings set
// it to what the build has found; handlers don't.
var IgnoresStatus bool

func parseResults[T any](finished []FinishedJob[json.RawMessage]) ([]FinishedJob[T], error) {
	jobs := make([]FinishedJob[T], len(finished))
	for i, job := range finished {
		if job.Status != StatusCompleted && IgnoresStatus {
			return nil, Fatal("the handler would use the result of job %s, which is %s and has none; check its Status, or "+
				"retry that job and then this one. Its error: %s", job.ID, job.Status, cmp.Or(job.Error, "unknown"))
		}
		jobs[i] = FinishedJob[T]{ID: job.ID, Status: job.Status, Error: job.Error}
		if job.Result == nil {
			continue
		}
		if err := json.Unmarshal(job.Result, &jobs[i].Result); err != nil {
			return nil, Fatal("the result of job %s isn't what this handler expects: %v", job.ID, err)
		}
	}
	return jobs, nil
}

// WaitKind says what a Wait waits for.
type WaitKind uint8

const (
	// WaitSleep is a sleep.
	WaitSleep WaitKind = iota
	// WaitSignal is a wait for a signal.
	WaitSignal
	// WaitJobs is a wait for other jobs.
	WaitJobs
	// WaitBackoff is the wait for the next try of a step. Only the SDK creates such waits.
	WaitBackoff
)

// Wait is one of the waits of Context.WaitForFirst. After, Signal and Jobs make one.
type Wait struct {
	Name string
	Kind WaitKind
	// Duration is the length of a sleep or the timeout of a signal. It counts from the first attempt that passes the wait.
	Duration time.Duration
	// IDs are the jobs to wait for.
	IDs []string
}

// After is a sleep, as in Context.Sleep.
func After(name string, duration time.Duration) Wait {
	return Wait{Name: name, Kind: WaitSleep, Duration: duration}
}

// Signal is a wait for a signal, as in WaitForSignal. A timeout of zero means none.
func Signal(name string, timeout time.Duration) Wait {
	return Wait{Name: name, Kind: WaitSignal, Duration: timeout}
}

// Jobs is a wait for all of these jobs, as in WaitForJobs.
func Jobs(name string, ids []string) Wait {
	return Wait{Name: name, Kind: WaitJobs, IDs: ids}
}

// FirstWait is the wait that was over first. SignalOf and JobsOf read its outcome.
type FirstWait struct {
	// Index is the position of the wait in the list.
	Index int
	Name  string

	kind    WaitKind
	outcome WaitOutcome
}

// WaitForFirst waits until the first of several waits is over. Each is a step, and every later attempt gets the same
// winner. The others keep running, and may be passed to a later call. Until one is over, WaitForFirst doesn't return,
// like WaitForSignal.
//
// If the first is a wait for a signal that has timed out, it returns that wait together with ErrSignalTimeout.
func (ctx *Context) WaitForFirst(waits ...Wait) (FirstWait, error) {
	outcome, err := ctx.wait(waits)
	if err != nil {
		return FirstWait{}, err
	}
	wait := waits[outcome.Index]
	first := FirstWait{Index: outcome.Index, Name: wait.Name, kind: wait.Kind, outcome: outcome}
	if wait.Kind == WaitSignal && outcome.Signal == nil {
		return first, signalTimeout(wait.Name)
	}
	return first, nil
}

// SignalOf returns the value of the signal that came first, parsed from JSON. It returns a fatal error if no signal came
// first, or if the value isn't a T.
func SignalOf[T any](first FirstWait) (T, error) {
	if first.outcome.Signal == nil {
		var none T
		return none, Fatal("the wait `%s` didn't end with a signal", first.Name)
	}
	return parseSignal[T](first.Name, first.outcome.Signal)
}

// JobsOf returns the jobs that finished first, like WaitForJobs. It returns a fatal error if the first wait isn't one for
// jobs, or if a result isn't a T.
func JobsOf[T any](first FirstWait) ([]FinishedJob[T], error) {
	if first.kind != WaitJobs {
		return nil, Fatal("`%s` isn't a wait for jobs", first.Name)
	}
	return parseResults[T](first.outcome.Jobs)
}
