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
//	result, err := jobq.Attempt(fake, handler.Handle, handler.Payload{})
//
// It keeps the steps of the job, so that another Attempt resumes where the previous one ended.
type Fake struct {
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
	// FollowUps are the committed jobs: those of finished steps and completed attempts.
	FollowUps []FollowUp
	// FollowUpIDs are their ids, in the same order.
	FollowUpIDs []string
	// Steps are the values of the finished steps, as JSON.
	Steps map[string]string
	// WaitingFor is the name of the wait that ended the last attempt, or empty. Of several, it is the first that isn't
	// a sleep. Such an attempt ends with a snooze that doesn't advance the Clock. SendSignal, TimeOut and FinishJob supply
	// the outcome. In a race, signals and jobs win in the order of the list, and then the earliest deadline.
	WaitingFor string

	mutex       sync.Mutex
	enqueued    int
	interrupted map[string]uint32
	caught      map[string]CaughtFailure
	waits       fakeWaits
	// history holds the names of the waits and the ordered steps, in the order in which they ended.
	history []string
}

// ErrCrash is the error of an attempt that ended because of CrashAfter or CrashIn.
var ErrCrash = errors.New("the attempt crashed, as the test asked for")

// unwindTimeout is how long Attempt waits for a handler that was ended from another of its goroutines. The handler may
// be waiting for that goroutine forever.
const unwindTimeout = time.Second

// Attempt runs the next attempt of the job.
//
// A sleep, wait or crash ends the attempt whatever the handler does, and nothing is recorded after it. Unlike on the
// real host, deferred calls still run, so that they release the locks that the next attempt needs.
func Attempt[P, R any](fake *Fake, handle func(*Context, P) (R, error), payload P) (R, error) {
	type outcome struct {
		result   R
		err      error
		returned bool
		panicked string
	}
	host := &fakeHost{Fake: fake, stopped: make(chan struct{})}
	done := make(chan outcome, 1)
	go func() {
		var handled outcome
		defer func() {
			if value := recover(); value != nil {
				handled.panicked = fmt.Sprintf("%v\n\n%s", value, debug.Stack())
			}
			done <- handled
		}()
		host.fakeGoroutines = watchGoroutines()
		ctx := NewContext(fake.nextAttempt(), host)
		handled.result, handled.err = handle(ctx, payload)
		handled.err = ctx.Settle(handled.err)
		handled.returned = true
	}()

	var handled outcome
	select {
	case handled = <-done:
	case <-host.stopped:
		select {
		case <-done:
		case <-time.After(unwindTimeout):
		}
	}
	if reason := host.finish(handled.returned, handled.err); reason != nil {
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
// committed at once, and a sleep, wait or crash that ends the attempt panics.
func (fake *Fake) Context() *Context {
	return NewContext(fake.nextAttempt(), &fakeHost{Fake: fake, fakeGoroutines: watchGoroutines()})
}

func (fake *Fake) nextAttempt() Job {
	if fake.JobInfo.ID == "" {
		fake.JobInfo.ID = "0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10"
	}
	fake.WaitingFor = ""
	fake.JobInfo.Attempt++
	fake.JobInfo.MaxAttempts = max(fake.JobInfo.MaxAttempts, fake.JobInfo.Attempt)
	return fake.JobInfo
}

// Now returns Clock, or the real time if it is zero.
func (fake *Fake) Now() time.Time {
	if fake.Clock.IsZero() {
		return time.Now()
	}
	return fake.Clock
}
