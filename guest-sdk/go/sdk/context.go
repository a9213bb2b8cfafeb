package jobq

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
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

// Context is the running attempt. It can be used from several goroutines.
//
// It is also a context.Context: its deadline is the time limit of the attempt, and it is done once the job is
// cancelled or the attempt has ended. After the end, its steps, waits, requests and follow-up jobs fail with
// ErrAttemptEnded, so a Context that outlives its attempt in a reused instance can't act on another job.
type Context struct {
	Host
	job       Job
	owners    owners
	scheduler *scheduler

	cancellation context.Context
	cancel       context.CancelFunc
	watch        sync.Once
	hasEnded     atomic.Bool
}

// ErrAttemptEnded is returned by a call on the Context of an earlier attempt.
var ErrAttemptEnded = errors.New("this *jobq.Context belongs to an attempt that has ended; use that of the running job")

// NewContext returns the attempt of a job that runs on this host. Call it on the goroutine that runs the handler.
func NewContext(job Job, host Host) *Context {
	ctx := &Context{Host: host, job: job, scheduler: newScheduler(host)}
	ctx.cancellation, ctx.cancel = context.WithCancel(context.Background())
	ctx.owners.enter("")
	return ctx
}

var _ context.Context = (*Context)(nil)

// Settle reports that the handler has returned, and waits for the steps that are still running. Attempt and the
// bindings call it; handlers don't.
func (ctx *Context) Settle() { ctx.scheduler.end() }

// CheckAbandoned returns a fatal error if the handler has returned without waiting for a goroutine's step.
// Attempt and the bindings call it once all goroutines are blocked; handlers don't.
func (ctx *Context) CheckAbandoned() error {
	s := ctx.scheduler
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.abandonedCall == "" {
		return nil
	}
	return Fatal("%s hadn't begun when the handler returned; wait for the goroutine that calls it", s.abandonedCall)
}

// End makes the context done, and refuses further steps and waits. Attempt and the bindings call it; handlers don't.
func (ctx *Context) End() {
	ctx.hasEnded.Store(true)
	ctx.cancel()
}

// HasOpenCalls reports whether a goroutine is blocked in a step or a wait. After Settle, it stays blocked forever.
// The bindings call it; handlers don't.
func (ctx *Context) HasOpenCalls() bool { return ctx.scheduler.blocked.Load() > 0 }

// Job returns the job.
func (ctx *Context) Job() Job { return ctx.job }

// Deadline is when the host stops the attempt.
func (ctx *Context) Deadline() (time.Time, bool) {
	return ctx.Now().Add(ctx.Remaining()), true
}

// Done returns a channel that is closed when the job is cancelled or the attempt has ended.
func (ctx *Context) Done() <-chan struct{} {
	ctx.watch.Do(func() { ctx.OnCancel(ctx.cancel) })
	// A loop that never blocks gives the watcher no chance to run.
	ctx.checkCancelled()
	return ctx.cancellation.Done()
}

// Err returns context.Canceled if the job was cancelled or the attempt has ended.
func (ctx *Context) Err() error {
	ctx.checkCancelled()
	return ctx.cancellation.Err()
}

// Value returns nil for every key that a handler can create.
func (ctx *Context) Value(key any) any { return ctx.cancellation.Value(key) }

func (ctx *Context) checkCancelled() {
	if ctx.IsCancelled() {
		ctx.cancel()
	}
}
