package jobq

import (
	"errors"
	"fmt"
	"time"
)

// Fake is the host of a job in tests. It returns the values of its fields and records the calls of the handler.
//
//	fake := &jobq.Fake{}
//	result, err := jobq.Attempt(fake, handler.Handle, handler.Payload{})
//
// It keeps the steps of the job, so that another Attempt resumes where the one before ended.
type Fake struct {
	JobInfo Job
	// Clock is the current time; by default, it is real. A snooze moves it on.
	Clock     time.Time
	Left      time.Duration
	Cancelled bool
	// Exchanges answer the requests; ReadExchanges reads them from a file.
	Exchanges []Exchange
	// CrashAfter ends the attempt when this step is stored; CrashIn ends it just before.
	CrashAfter, CrashIn string

	// What the handler did.
	Shown     []string
	FollowUps []FollowUp
	Requests  []Request
	// Steps are the values of the finished steps, as JSON.
	Steps map[string]string

	begun       map[string]bool
	interrupted map[string]uint32
}

// ErrCrash is the error of an attempt that ended because of CrashAfter or CrashIn.
var ErrCrash = errors.New("the attempt crashed, as the test asked for")

// Attempt runs the next attempt of the job.
func Attempt[P, R any](fake *Fake, handle func(*Context, P) (R, error), payload P) (result R, err error) {
	defer func() {
		fake.begun = nil
		var answer Answer
		if errors.As(err, &answer) && answer.Kind == KindSnooze {
			fake.Clock = fake.Now().Add(answer.After)
		}
		switch panicked := recover(); panicked {
		case nil:
		case ErrCrash:
			fake.CrashAfter, fake.CrashIn, err = "", "", ErrCrash
		default:
			panic(panicked)
		}
	}()
	return handle(fake.Context(), payload)
}

// Context returns the next attempt, for handlers that don't fit Attempt.
func (fake *Fake) Context() *Context {
	if fake.JobInfo.ID == "" {
		fake.JobInfo.ID = "0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10"
	}
	fake.JobInfo.Attempt++
	fake.JobInfo.MaxAttempts = max(fake.JobInfo.MaxAttempts, fake.JobInfo.Attempt)
	return NewContext(fake.JobInfo, fake)
}

func (fake *Fake) Now() time.Time {
	if fake.Clock.IsZero() {
		return time.Now()
	}
	return fake.Clock
}

func (fake *Fake) Remaining() time.Duration {
	if fake.Left == 0 {
		return fake.Timeout()
	}
	return fake.Left
}

func (fake *Fake) IsCancelled() bool         { return fake.Cancelled }
func (fake *Fake) EnqueuedAt() time.Time     { return fake.Now() }
func (fake *Fake) ScheduledAt() time.Time    { return fake.Now() }
func (fake *Fake) StartedAt() time.Time      { return fake.Now() }
func (fake *Fake) Timeout() time.Duration    { return 30 * time.Second }
func (fake *Fake) MemoryLimit() uint64       { return 128 << 20 }
func (fake *Fake) FuelLimit() (uint64, bool) { return 0, false }

func (fake *Fake) Progress(percent uint8, message string) {
	fake.Shown = append(fake.Shown, fmt.Sprintf("%d %% %s", percent, message))
}

func (fake *Fake) Enqueue(job FollowUp) (string, error) {
	fake.FollowUps = append(fake.FollowUps, job)
	return fmt.Sprintf("follow-up %d", len(fake.FollowUps)), nil
}

func (fake *Fake) BeginStep(name string) (Started, *StepError) {
	if name == "" || len(name) > 128 {
		return Started{}, &StepError{Kind: StepInvalid, Why: "its name must have 1 to 128 bytes"}
	}
	if fake.begun[name] {
		return Started{}, &StepError{Kind: StepDuplicate}
	}
	fake.begun = with(fake.begun, name, true)
	if value, ok := fake.Steps[name]; ok {
		return Started{Value: []byte(value)}, nil
	}
	interrupted := fake.interrupted[name]
	fake.interrupted = with(fake.interrupted, name, interrupted+1)
	return Started{Interrupted: interrupted}, nil
}

func (fake *Fake) FinishStep(name string, value []byte) *StepError {
	if name == fake.CrashIn {
		panic(ErrCrash)
	}
	if !fake.begun[name] {
		return &StepError{Kind: StepInvalid, Why: "it was not begun"}
	}
	fake.Steps = with(fake.Steps, name, string(value))
	delete(fake.interrupted, name)
	if name == fake.CrashAfter {
		panic(ErrCrash)
	}
	return nil
}

func (fake *Fake) ForgetStep(name string) *StepError {
	delete(fake.begun, name)
	delete(fake.Steps, name)
	delete(fake.interrupted, name)
	return nil
}

// with sets an entry of a map that may be nil.
func with[V any](entries map[string]V, name string, value V) map[string]V {
	if entries == nil {
		entries = map[string]V{}
	}
	entries[name] = value
	return entries
}
