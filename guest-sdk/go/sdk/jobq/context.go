package jobq

import (
	"context"
	"time"
)

// Job describes the job and its attempt.
type Job struct {
	// ID is the same in every attempt; use it as an idempotency key.
	ID      string
	JobType string
	// Attempt is 1 for the first.
	Attempt     uint32
	MaxAttempts uint32
}

// Context is the running attempt.
//
// It is also a context.Context: its deadline is the time limit of the attempt, and it is done once the job is cancelled. The
// host is asked at each call of Done or Err, so a goroutine that waits for Done doesn't notice a cancellation.
type Context struct {
	Host
	job       Job
	cancelled chan struct{}
}

// NewContext returns the attempt of a job that runs on this host.
func NewContext(job Job, host Host) *Context {
	return &Context{Host: host, job: job, cancelled: make(chan struct{})}
}

var _ context.Context = (*Context)(nil)

// Job returns the job.
func (ctx *Context) Job() Job { return ctx.job }

// Deadline is when the host stops the attempt.
func (ctx *Context) Deadline() (time.Time, bool) {
	return ctx.Now().Add(ctx.Remaining()), true
}

// Done returns a channel that is closed if the job was cancelled.
func (ctx *Context) Done() <-chan struct{} {
	select {
	case <-ctx.cancelled:
	default:
		if ctx.IsCancelled() {
			close(ctx.cancelled)
		}
	}
	return ctx.cancelled
}

// Err returns context.Canceled if the job was cancelled.
func (ctx *Context) Err() error {
	select {
	case <-ctx.Done():
		return context.Canceled
	default:
		return nil
	}
}

// Value returns nil.
func (ctx *Context) Value(any) any { return nil }

// FollowUp is a job to enqueue. Fields that are zero take the defaults of its type.
type FollowUp struct {
	JobType string
	// Payload is written as JSON.
	Payload     any
	Priority    *int32
	Delay       time.Duration
	MaxAttempts uint32
	// UniqueKey can be the key of at most one unfinished job of its type.
	UniqueKey string
	// Options are further options, with the names and values of a line of `jobq enqueue --bulk`, such as "timeout": "10m".
	Options map[string]any
}
