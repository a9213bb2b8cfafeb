package jobq

import (
	"encoding/json"
	"time"
)

// JobOptions are the options of a new job. A field that is zero takes the default of the job's type.
type JobOptions struct {
	// In delays the start, counted from when the job is committed.
	In time.Duration
	// At is the earliest start. It can't be combined with In.
	At time.Time
	// Priority is -32768 to 32767; higher runs first.
	Priority *int32
	// MaxAttempts is the number of attempts after which the job is dead.
	MaxAttempts uint32
	// Timeout is the time limit of each attempt.
	Timeout time.Duration
	// Key is a unique key: while an unfinished job of the same type holds it, nothing is added.
	Key string
	// Replace replaces the waiting job that has the same Key.
	Replace bool
	// MaxWait limits how long Replace can postpone the start, counted from when the job was first enqueued.
	MaxWait time.Duration
	// UniqueFor holds the Key for this long, even if the job completes earlier.
	UniqueFor time.Duration
	// Group is the group for round-robin scheduling and limits.
	Group string
	// Tags are name-value pairs that you can filter jobs by.
	Tags map[string]string
	// StartWithin cancels the job if it hasn't started this long after it is due.
	StartWithin time.Duration
	// After lists the ids of jobs that must complete first.
	After []string
	// AfterSettled lists the ids of jobs that must finish first, whatever their outcome.
	AfterSettled []string
	// Traceparent continues this trace (W3C Trace Context) instead of that of the running job.
	Traceparent string
}

// FollowUp is a job that a handler has enqueued.
type FollowUp struct {
	JobType string
	Payload json.RawMessage
	Options JobOptions
}

// Enqueue adds a follow-up job and returns its id. The payload is encoded as JSON immediately, and options may be nil.
//
// Inside a step, the job is committed when that step finishes; otherwise, when the attempt completes. If that never
// happens, the job is dropped. A goroutine is inside the step that it runs, or in which it was started.
//
// Enqueue fails if jobq.toml doesn't allow the job, an option is invalid, or the goroutine's step has already ended.
// An attempt may enqueue 10,000 jobs. With one more, Enqueue doesn't return, and the job is dead.
func (ctx *Context) Enqueue(jobType string, payload any, options *JobOptions) (string, error) {
	job := FollowUp{JobType: jobType}
	if options != nil {
		job.Options = *options
	}
	if err := job.Options.check(); err != nil {
		return "", err
	}
	var err error
	if job.Payload, err = json.Marshal(payload); err != nil {
		return "", Fatal("failed to write the payload of the `%s` job as JSON: %v", jobType, err)
	}
	step, err := ctx.owners.current()
	if err != nil {
		return "", err
	}
	return ctx.EnqueueIn(step, job)
}

// check finds the mistakes that the host can't see.
func (options JobOptions) check() error {
	if options.In != 0 && !options.At.IsZero() {
		return Fatal("the options In and At cannot be used together")
	}
	shortest := min(options.In, options.Timeout, options.MaxWait, options.UniqueFor, options.StartWithin)
	if shortest < 0 {
		return Fatal("a duration in the options is %v: expected at least 0", shortest)
	}
	return nil
}
