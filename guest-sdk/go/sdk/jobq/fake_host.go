package jobq

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"time"
)

// The limits of the real host.
const (
	maxStepValue = 512 << 10
	maxFollowUps = 10_000
)

// fakeHost is one attempt on a Fake. The mutex of the Fake also guards these fields.
type fakeHost struct {
	*Fake
	fakeGoroutines
	begun map[string]bool
	// uncaught holds the failures of this attempt that the handler hasn't moved past.
	uncaught map[string]StepFailure
	// followUps is the number of jobs that this attempt has enqueued.
	followUps int
	// uncommitted holds the jobs of each open step, and under "" those of the attempt.
	uncommitted map[string][]fakeFollowUp

	// stopped is closed when a sleep, wait or crash ends the attempt, for stopReason. It is nil outside Attempt.
	stopped    chan struct{}
	stopReason error
	ended      bool
}

type fakeFollowUp struct {
	FollowUp
	id string
}

func (host *fakeHost) Remaining() time.Duration  { return cmp.Or(host.Left, host.Timeout()) }
func (host *fakeHost) IsCancelled() bool         { return host.Cancelled }
func (host *fakeHost) EnqueuedAt() time.Time     { return host.Now() }
func (host *fakeHost) ScheduledAt() time.Time    { return host.Now() }
func (host *fakeHost) StartedAt() time.Time      { return host.Now() }
func (host *fakeHost) Timeout() time.Duration    { return 30 * time.Second }
func (host *fakeHost) MemoryLimit() uint64       { return 128 << 20 }
func (host *fakeHost) FuelLimit() (uint64, bool) { return 0, false }

// OnCancel doesn't watch Cancelled, which would race with the test that sets it. Context reads it at each call.
func (host *fakeHost) OnCancel(func()) {}

func (host *fakeHost) Progress(percent uint8, message string) {
	defer host.lock()()
	host.Shown = append(host.Shown, fmt.Sprintf("%d %% %s", percent, message))
}

func (host *fakeHost) RoundTrip(request Request) (Response, *HTTPError) {
	host.lock()()
	return host.Fake.RoundTrip(request)
}

func (host *fakeHost) EnqueueIn(step string, job FollowUp) (string, error) {
	defer host.lock()()
	if host.followUps == maxFollowUps {
		host.stop(Fatal("one attempt may enqueue at most %d follow-up jobs; let several jobs enqueue a part each", maxFollowUps))
	}
	host.followUps++
	host.enqueued++
	id := fmt.Sprintf("follow-up %d", host.enqueued)
	host.uncommitted = with(host.uncommitted, step, append(host.uncommitted[step], fakeFollowUp{job, id}))
	if host.stopped == nil {
		host.commit("")
	}
	return id, nil
}

func (host *fakeHost) BeginStep(name string) (Started, *StepError) {
	defer host.lock()()
	if failure := host.checkNew(name); failure != nil {
		return Started{}, failure
	}
	host.begun = with(host.begun, name, true)
	if value, ok := host.Steps[name]; ok {
		return Started{Value: []byte(value)}, nil
	}
	if caught, ok := host.caught[name]; ok {
		return Started{Failure: &caught}, nil
	}
	interrupted := host.interrupted[name]
	host.interrupted = with(host.interrupted, name, interrupted+1)
	host.catchFailures(name)
	return Started{Interrupted: interrupted}, nil
}

func (host *fakeHost) FinishStep(name string, value []byte, isOrdered bool) *StepError {
	defer host.lock()()
	if !host.begun[name] {
		return invalid("it was not begun")
	}
	if len(value) > maxStepValue {
		return &StepError{Kind: StepTooLarge, Limit: maxStepValue}
	}
	if isOrdered {
		host.history = append(host.history, name)
	}
	host.store(name, string(value))
	return nil
}

func (host *fakeHost) FailStep(name string, failure StepFailure, isOrdered bool) *StepError {
	defer host.lock()()
	if isOrdered {
		host.history = append(host.history, name)
	}
	host.uncaught = with(host.uncaught, name, failure)
	delete(host.uncommitted, name)
	return nil
}

func (host *fakeHost) StepHistory() ([]string, *StepError) {
	defer host.lock()()
	// A crash may have kept a value from being stored, and a failure counts only if it was caught.
	host.history = slices.DeleteFunc(host.history, func(name string) bool {
		_, isFinished := host.Steps[name]
		_, isCaught := host.caught[name]
		return !isFinished && !isCaught
	})
	return slices.Clone(host.history), nil
}

func (host *fakeHost) RetryStep(name string) *StepError {
	defer host.lock()()
	delete(host.caught, name)
	return nil
}

func (host *fakeHost) ForgetStep(name string) *StepError {
	defer host.lock()()
	delete(host.begun, name)
	delete(host.uncommitted, name)
	delete(host.Steps, name)
	delete(host.interrupted, name)
	delete(host.uncaught, name)
	delete(host.caught, name)
	delete(host.waits.deadlines, name)
	host.history = slices.DeleteFunc(host.history, func(ended string) bool { return ended == name })
	return nil
}

// lock locks the Fake and returns the function that unlocks it. If the attempt has ended, it ends the goroutine
// instead.
func (host *fakeHost) lock() (unlock func()) {
	host.mutex.Lock()
	if host.ended {
		host.mutex.Unlock()
		runtime.Goexit()
	}
	return host.mutex.Unlock
}

func (host *fakeHost) checkNew(name string) *StepError {
	if name == "" || len(name) > 128 {
		return invalid("its name must have 1 to 128 bytes")
	}
	if host.begun[name] {
		return &StepError{Kind: StepDuplicate}
	}
	return nil
}

// catchFailures records that the handler has moved past its failures, to this step or wait.
func (host *fakeHost) catchFailures(caughtBy string) {
	for name, failure := range host.uncaught {
		host.caught = with(host.caught, name, CaughtFailure{failure, caughtBy})
	}
	clear(host.uncaught)
}

func (host *fakeHost) store(step, value string) {
	host.crashAt(host.CrashIn, step)
	host.Steps = with(host.Steps, step, value)
	delete(host.interrupted, step)
	host.commit(step)
	host.crashAt(host.CrashAfter, step)
}

func (host *fakeHost) commit(step string) {
	for _, job := range host.uncommitted[step] {
		host.FollowUps = append(host.FollowUps, job.FollowUp)
		host.FollowUpIDs = append(host.FollowUpIDs, job.id)
		host.waits.awaitable = with(host.waits.awaitable, job.id, step != "")
	}
	delete(host.uncommitted, step)
}

func (host *fakeHost) crashAt(wanted, step string) {
	if step == wanted {
		host.CrashAfter, host.CrashIn = "", ""
		host.stop(ErrCrash)
	}
}

// stop ends the attempt and the calling goroutine. Unlike a panic, that can't be recovered from.
func (host *fakeHost) stop(reason error) {
	if host.stopped == nil {
		panic(fmt.Errorf("the attempt has ended, which only jobq.Attempt can handle: %w", reason))
	}
	host.ended, host.stopReason = true, reason
	close(host.stopped)
	runtime.Goexit()
}

// finish ends the attempt, given whether the handler returned and its error. It returns why it was stopped, if it was.
func (host *fakeHost) finish(returned bool, err error) (stopReason error) {
	host.mutex.Lock()
	defer host.mutex.Unlock()
	host.ended = true
	if err = cmp.Or(host.stopReason, err); returned && err == nil {
		host.commit("")
	} else if err != nil && AnswerOf(err).Kind == KindSnooze && host.WaitingFor == "" {
		host.Clock = host.Now().Add(AnswerOf(err).After)
	}
	return host.stopReason
}
