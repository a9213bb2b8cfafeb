package jobq

import (
	"cmp"
	"fmt"
	"maps"
	"runtime"
	"time"
)

// maxFollowUps is the most jobs that the real host lets one attempt enqueue.
const maxFollowUps = 10_000

// fakeHost is one attempt on a Fake. The mutex of the Fake also guards these fields.
type fakeHost struct {
	*Fake
	fakeGoroutines
	started time.Time
	// maxAttempts is the default number of tries of a step.
	maxAttempts uint32
	// reached holds the names that this attempt has reached.
	reached map[string]bool
	// reachedBeforeFollowUps holds those that it had reached when it first enqueued a job outside every step.
	reachedBeforeFollowUps map[string]bool
	// used holds the names that this attempt can't use again: its running steps, and the steps and waits that it has
	// seen end.
	used map[string]bool
	// postponed holds the steps whose next try has to wait for the next attempt, because they contain steps.
	postponed map[string]bool
	// patches holds this attempt's answers to Patched.
	patches map[string]bool
	// followUps is the number of jobs that this attempt has enqueued.
	followUps int
	// uncommitted holds the jobs of each open step, and under "" those of the attempt.
	uncommitted map[string][]fakeFollowUp

	// stopped is closed when a wait, a refusal or a crash ends the attempt, for stopReason. It is nil outside Attempt.
	stopped    chan struct{}
	stopReason error
	ended      bool
}

// newHost begins the next attempt of the job.
func (fake *Fake) newHost() *fakeHost {
	fake.mutex.Lock()
	defer fake.mutex.Unlock()
	fake.JobInfo.ID = cmp.Or(fake.JobInfo.ID, "0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10")
	fake.JobInfo.MaxAttempts = cmp.Or(fake.JobInfo.MaxAttempts, 3)
	fake.JobInfo.Attempt++
	fake.WaitingFor = ""
	// The test may have added steps.
	for name := range fake.Steps {
		fake.begun = withFirst(fake.begun, name, &fakeStep{})
	}
	return &fakeHost{
		Fake:           fake,
		fakeGoroutines: watchGoroutines(),
		started:        time.Now(),
		maxAttempts:    fake.JobInfo.MaxAttempts,
		reached:        map[string]bool{},
		used:           map[string]bool{},
		postponed:      map[string]bool{},
	}
}

// job returns the job as this attempt sees it. A test may run more attempts than the job has.
func (host *fakeHost) job() Job {
	job := host.JobInfo
	job.MaxAttempts = max(job.MaxAttempts, job.Attempt)
	return job
}

// nowMs is the time for waits and backoffs, in milliseconds since the Unix epoch. It stands still during an attempt, so
// that a test doesn't depend on how fast it runs.
func (host *fakeHost) nowMs() int64 {
	if host.Clock.IsZero() {
		return host.started.UnixMilli()
	}
	return host.Clock.UnixMilli()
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
	if step == "" && len(host.uncommitted[""]) == 0 {
		host.reachedBeforeFollowUps = maps.Clone(host.reached)
	}
	host.uncommitted = with(host.uncommitted, step, append(host.uncommitted[step], fakeFollowUp{job, id}))
	if host.stopped == nil {
		host.commit("")
	}
	return id, nil
}

func (host *fakeHost) Warn(message string) {
	defer host.lock()()
	host.Warnings = append(host.Warnings, message)
}

func (host *fakeHost) WithholdResult(reason string) {
	host.Warn("the result is withheld, because " + reason)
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

func (host *fakeHost) commit(step string) {
	for _, job := range host.uncommitted[step] {
		host.FollowUps = append(host.FollowUps, job.FollowUp)
		host.FollowUpIDs = append(host.FollowUpIDs, job.id)
		host.waits.awaitable = with(host.waits.awaitable, job.id, step != "")
	}
	delete(host.uncommitted, step)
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
	if name := host.unreached(""); name != "" && returned && err == nil && host.stopReason == nil {
		host.stopReason = leftHistory(name)
	}
	if err = cmp.Or(host.stopReason, err); returned && err == nil {
		host.commit("")
	} else if err != nil && AnswerOf(err).Kind == KindSnooze && host.WaitingFor == "" {
		host.Clock = host.Now().Add(AnswerOf(err).After)
	}
	return host.stopReason
}
