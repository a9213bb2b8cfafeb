package jobq

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"time"
)

// fakeHost is one attempt on a Fake. The mutex of the Fake also guards these fields.
type fakeHost struct {
	*Fake
	begun map[string]bool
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
	return host.begin(name)
}

func (host *fakeHost) FinishStep(name string, value []byte) *StepError {
	defer host.lock()()
	if !host.begun[name] {
		return invalid("it was not begun")
	}
	host.store(name, string(value))
	return nil
}

func (host *fakeHost) ForgetStep(name string) *StepError {
	defer host.lock()()
	delete(host.begun, name)
	delete(host.uncommitted, name)
	delete(host.Steps, name)
	delete(host.interrupted, name)
	return nil
}

func (host *fakeHost) SleepStep(name string, duration time.Duration) {
	defer host.lock()()
	started, failure := host.begin(name)
	if failure != nil {
		host.stop(failure.of(name))
	}
	now := host.Now().UnixMilli()
	if started.Value == nil {
		host.store(name, strconv.FormatInt(now+duration.Milliseconds(), 10))
	}
	until, err := strconv.ParseInt(host.Steps[name], 10, 64)
	if err != nil {
		host.stop(Fatal("sleep `%s` failed: a step of this name has stored something else", name))
	}
	if until > now {
		host.stop(Snooze(time.Duration(until-now) * time.Millisecond))
	}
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

func (host *fakeHost) begin(name string) (Started, *StepError) {
	if name == "" || len(name) > 128 {
		return Started{}, invalid("its name must have 1 to 128 bytes")
	}
	if host.begun[name] {
		return Started{}, &StepError{Kind: StepDuplicate}
	}
	host.begun = with(host.begun, name, true)
	if value, ok := host.Steps[name]; ok {
		return Started{Value: []byte(value)}, nil
	}
	interrupted := host.interrupted[name]
	host.interrupted = with(host.interrupted, name, interrupted+1)
	return Started{Interrupted: interrupted}, nil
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
	var answer Answer
	if err = cmp.Or(host.stopReason, err); returned && err == nil {
		host.commit("")
	} else if errors.As(err, &answer) && answer.Kind == KindSnooze && host.WaitingFor == "" {
		host.Clock = host.Now().Add(answer.After)
	}
	return host.stopReason
}
