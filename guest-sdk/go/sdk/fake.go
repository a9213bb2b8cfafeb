package jobq

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"time"
)

// Fake is the host of a job in tests. It returns the values of its fields and records the calls of the handler.
//
//	fake := &jobq.Fake{}
//	result, err := jobq.Attempt(fake, handle, Payload{})
//
// It keeps the steps of the job, so that another Attempt resumes where the previous one ended. A step that fails
// ends the attempt with a snooze for its backoff, which is one second, and the next Attempt tries it again.
type Fake struct {
	// JobInfo is the job. Its MaxAttempts, 3 by default, is also the default number of tries of a step.
	JobInfo Job
	// Clock is the current time; by default, it is real. A snooze advances it.
	Clock     time.Time
	Left      time.Duration
	Cancelled bool
	// Exchanges answer the requests of Context.Send, and of net/http after jobqtest.Intercept. ReadExchanges reads them
	// from a file.
	Exchanges []Exchange
	// CrashAfter ends the attempt when this step is stored; CrashIn ends it just before.
	CrashAfter, CrashIn string

	// What the handler did.
	Shown    []string
	Requests []Request
	// Warnings are what the SDK has logged, such as the failed tries of steps.
	Warnings []string
	// FollowUps are the committed jobs: those of finished steps and completed attempts.
	FollowUps []FollowUp
	// FollowUpIDs are their ids, in the same order.
	FollowUpIDs []string
	// Steps are the values of the finished steps, as JSON. The handler must reach those that a test adds.
	Steps map[string]string
	// WaitingFor is the name of the wait that ended the last attempt, or empty. Of several, it is the first that isn't
	// a sleep. Such an attempt ends with a snooze that doesn't advance the Clock. SendSignal, TimeOut and FinishJob supply
	// the outcome. In a race, signals and jobs win in the order of the list, and then the earliest deadline.
	WaitingFor string

	mutex    sync.Mutex
	enqueued int
	begun    map[string]*fakeStep
	waits    fakeWaits
	// history holds the names of the steps and waits, in the order in which they ended.
	history []string
}

// ErrCrash is the error of an attempt that ended because of CrashAfter or CrashIn.
var ErrCrash = errors.New("the attempt crashed, as the test asked for")

// Attempt runs the next attempt of the job.
//
// A wait, a refusal or a crash ends the attempt whatever the handler does, and nothing is recorded after it. Unlike on
// the real host, deferred calls still run, so that they release the locks that the next attempt needs.
func Attempt[P, R any](fake *Fake, handle func(*Context, P) (R, error), payload P) (R, error) {
	type outcome struct {
		result   R
		err      error
		returned bool
		panicked string
	}
	host := fake.newHost()
	host.stopped = make(chan struct{})
	contexts := make(chan *Context, 1)
	done := make(chan outcome, 1)
	go func() {
		var handled outcome
		defer func() {
			if value := recover(); value != nil {
				handled.panicked = fmt.Sprintf("%v\n\n%s", value, debug.Stack())
			}
			done <- handled
		}()
		ctx := NewContext(host.job(), host)
		contexts <- ctx
		handled.result, handled.err = handle(ctx, payload)
		ctx.Settle()
		if handled.err == nil {
			// A goroutine that has only just started may yet reach a step.
			host.AwaitIdle()
			ctx.Settle()
			handled.err = ctx.CheckAbandoned()
		}
		handled.returned = true
	}()

	ctx := <-contexts
	defer ctx.End()
	var handled outcome
	select {
	case handled = <-done:
	case <-host.stopped:
	}
	reason := host.finish(handled.returned, handled.err)
	close(ctx.scheduler.abandoned)
	if reason != nil {
		// The handler may be waiting forever for a goroutine that has ended.
		host.AwaitIdle()
		select {
		case <-done:
		default:
		}
		var none R
		return none, reason
	}
	if handled.panicked != "" {
		panic(handled.panicked)
	}
	if !handled.returned {
		// The handler has called t.Fatal or the like.
		runtime.Goexit()
	}
	return handled.result, handled.err
}

// Context returns the next attempt, for code that doesn't fit Attempt. Jobs that are enqueued outside steps are
// committed at once, and whatever would end the attempt, such as a sleep, panics.
func (fake *Fake) Context() *Context {
	host := fake.newHost()
	return NewContext(host.job(), host)
}

// Now returns Clock, or the real time if it is zero.
func (fake *Fake) Now() time.Time {
	if fake.Clock.IsZero() {
		return time.Now()
	}
	return fake.Clock
}
