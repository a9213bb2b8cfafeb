package jobq

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

const (
	maxAwaitedJobs = 10_000
	// maxSnooze is the snooze of a wait without a timeout.
	maxSnooze = 366 * 24 * time.Hour
)

// fakeWaits holds what a fake job can wait for. Entries are never replaced, so every attempt sees the same outcome.
type fakeWaits struct {
	// signals holds nil for a timeout.
	signals  map[string]json.RawMessage
	finished map[string]FinishedJob[json.RawMessage]
	// awaitable holds the ids of children and parents.
	awaitable map[string]bool
}

// SendSignal sends a signal to the job. It has no effect after the first SendSignal or TimeOut with this name, and
// panics if the value can't be written as JSON.
func (fake *Fake) SendSignal(name string, value any) {
	fake.mutex.Lock()
	defer fake.mutex.Unlock()
	fake.waits.signals = withFirst(fake.waits.signals, name, mustMarshal(value))
}

// TimeOut makes the wait for this signal time out, unless it was sent. The attempt panics if the wait has no timeout.
func (fake *Fake) TimeOut(name string) {
	fake.mutex.Lock()
	defer fake.mutex.Unlock()
	fake.waits.signals = withFirst(fake.waits.signals, name, nil)
}

// AddParent lets the job wait for this id, like a dependency whose type is listed in read_results.
func (fake *Fake) AddParent(id string) {
	fake.mutex.Lock()
	defer fake.mutex.Unlock()
	fake.waits.awaitable = with(fake.waits.awaitable, id, true)
}

// FinishJob ends one of FollowUpIDs or a parent, unless it has ended. Status defaults to StatusCompleted. It panics if
// the result can't be written as JSON.
func (fake *Fake) FinishJob(job FinishedJob[any]) {
	fake.mutex.Lock()
	defer fake.mutex.Unlock()
	finished := FinishedJob[json.RawMessage]{ID: job.ID, Status: cmp.Or(job.Status, StatusCompleted), Error: job.Error}
	if finished.Status == StatusCompleted && job.Result != nil {
		finished.Result = mustMarshal(job.Result)
	}
	fake.waits.finished = withFirst(fake.waits.finished, job.ID, finished)
}

func (host *fakeHost) SignalStep(name string, timeout time.Duration) (json.RawMessage, *StepError) {
	defer host.lock()()
	if timeout < 0 {
		host.waits.signals = withFirst(host.waits.signals, name, nil)
	}
	var outcome any
	value, known := host.waits.signals[name]
	switch {
	case value != nil:
		outcome = map[string]any{"signal": value}
	case known && timeout == 0:
		panic(fmt.Sprintf("the wait for signal `%s` has no timeout, so it can't time out", name))
	case known:
		outcome = "timed_out"
	}
	return value, host.wait(name, outcome, cmp.Or(timeout, maxSnooze))
}

func (host *fakeHost) JobsStep(name string, ids []string) ([]FinishedJob[json.RawMessage], *StepError) {
	defer host.lock()()
	if len(ids) > maxAwaitedJobs {
		return nil, invalid("can't wait for %d jobs at once; split them into waits of %d", len(ids), maxAwaitedJobs)
	}
	jobs := make([]FinishedJob[json.RawMessage], 0, len(ids))
	for _, id := range ids {
		if failure := host.checkAwaitable(id); failure != nil {
			return nil, failure
		}
		if job, ok := host.waits.finished[id]; ok {
			jobs = append(jobs, job)
		}
	}
	var outcome any
	if len(jobs) == len(ids) {
		outcome = map[string]any{"jobs": jobs}
	}
	return jobs, host.wait(name, outcome, maxSnooze)
}

func (host *fakeHost) checkAwaitable(id string) *StepError {
	if host.waits.awaitable[id] {
		return nil
	}
	for _, jobs := range host.uncommitted {
		if slices.ContainsFunc(jobs, func(job fakeFollowUp) bool { return job.id == id }) {
			return invalid("job `%s` isn't committed yet; enqueue it inside a step, and wait for it after that "+
				"step has finished", id)
		}
	}
	return invalid("job `%s` is not a child or a dependency of this job", id)
}

// wait stores the outcome of a wait as its step, or ends the attempt if the outcome is nil.
func (host *fakeHost) wait(name string, outcome any, snooze time.Duration) *StepError {
	started, failure := host.begin(name)
	switch value := string(mustMarshal(outcome)); {
	case failure != nil:
		return failure
	case started.Value == nil && outcome == nil:
		host.WaitingFor = name
		host.stop(Snooze(snooze))
	case started.Value == nil:
		host.store(name, value)
	case outcome == nil || string(started.Value) != value:
		return invalid("an earlier attempt used this name for a different step or wait")
	}
	return nil
}

func invalid(format string, args ...any) *StepError {
	return &StepError{Kind: StepInvalid, Why: fmt.Sprintf(format, args...)}
}

func mustMarshal(value any) json.RawMessage {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return text
}

// withFirst is like with, but keeps an existing entry.
func withFirst[V any](entries map[string]V, key string, value V) map[string]V {
	if _, ok := entries[key]; ok {
		return entries
	}
	return with(entries, key, value)
}
