package jobq

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"
)

const (
	maxAwaitedJobs = 10_000
	// maxSnooze is the snooze of a wait without a timeout.
	maxSnooze = 366 * 24 * time.Hour
	// never is the deadline of such a wait.
	never = math.MaxInt64
	// fakePollInterval is how soon a wait notices what the test does while a step is running.
	fakePollInterval = 10 * time.Millisecond
)

// fakeWaits holds what a fake job can wait for, and the state of its waits.
type fakeWaits struct {
	// signals holds nil for a timeout.
	signals  map[string]json.RawMessage
	finished map[string]FinishedJob[json.RawMessage]
	// awaitable holds the ids of children and parents.
	awaitable map[string]bool
	// deadlines holds when each wait expires, in milliseconds since the Unix epoch.
	deadlines map[string]int64
}

// SendSignal sends a signal to the job. It has no effect after the first SendSignal or TimeOut with this name, and
// panics if the value can't be written as JSON.
func (fake *Fake) SendSignal(name string, value any) {
	fake.mutex.Lock()
	defer fake.mutex.Unlock()
	fake.waits.signals = withFirst(fake.waits.signals, name, mustMarshal(value))
}

// TimeOut makes the wait for this signal time out, unless it was sent, or ends the sleep with this name. The attempt
// panics if the wait has no timeout.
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

func (host *fakeHost) AwaitWaits(waits []Wait) WaitOutcome {
	defer host.lock()()
	outcome := host.poll(waits)
	if outcome == nil {
		host.suspend(waits)
	}
	return *outcome
}

func (host *fakeHost) PollWaits(waits []Wait) (*WaitOutcome, time.Duration) {
	defer host.lock()()
	return host.poll(waits), fakePollInterval
}

// poll returns the first wait that is over, or nil.
func (host *fakeHost) poll(waits []Wait) *WaitOutcome {
	host.checkWaits(waits)
	index := host.firstStored(waits)
	if index < 0 {
		host.checkHistory("")
		var value string
		if index, value = host.firstOver(waits); index < 0 {
			return nil
		}
		if waits[index].Kind == WaitBackoff {
			return &WaitOutcome{Index: index}
		}
		host.store(waits[index].Name, value)
	}
	wait := waits[index]
	host.used[wait.Name] = true
	outcome, ok := decodeWait(wait, host.Steps[wait.Name])
	if !ok {
		host.stop(otherKind(wait.Name))
	}
	outcome.Index = index
	return &outcome
}

func (host *fakeHost) checkWaits(waits []Wait) {
	names := map[string]bool{}
	awaitedJobs := 0
	for _, wait := range waits {
		host.reachUnused(wait.Name)
		if names[wait.Name] {
			host.refuseDuplicate(wait.Name)
		}
		names[wait.Name] = true
		if wait.Kind != WaitBackoff {
			host.refuseKind(wait.Name, stepKind)
		}
		if awaitedJobs += len(wait.IDs); awaitedJobs > maxAwaitedJobs {
			host.refuse(wait.Name, "can't wait for %d jobs at once; split them into waits of %d", awaitedJobs, maxAwaitedJobs)
		}
		for _, id := range wait.IDs {
			host.checkAwaitable(wait.Name, id)
		}
	}
}

func (host *fakeHost) checkAwaitable(wait, id string) {
	if host.waits.awaitable[id] {
		return
	}
	for _, jobs := range host.uncommitted {
		if slices.ContainsFunc(jobs, func(job fakeFollowUp) bool { return job.id == id }) {
			host.refuse(wait, "job `%s` isn't committed yet; enqueue it inside a step, and wait for it after that "+
				"step has finished", id)
		}
	}
	host.refuse(wait, "job `%s` is not a child or a dependency of this job", id)
}

// firstStored returns the index of the wait that earlier attempts have ended first, or -1.
func (host *fakeHost) firstStored(waits []Wait) int {
	turn := func(index int) int { return slices.Index(host.history, waits[index].Name) }
	first := -1
	for index, wait := range waits {
		if _, ok := host.Steps[wait.Name]; ok && (first < 0 || turn(index) < turn(first)) {
			first = index
		}
	}
	return first
}

// firstOver begins the waits, and returns the index and the value of the first that is over, or -1.
func (host *fakeHost) firstOver(waits []Wait) (int, string) {
	now := host.nowMs()
	for _, wait := range waits {
		host.record(wait.Name, "", waitKind)
	}
	deadlines := host.deadlines(waits, now)
	for index, wait := range waits {
		if event := host.event(wait); event != nil {
			return index, string(mustMarshal(event))
		}
	}
	earliest := slices.Min(deadlines)
	if earliest > now {
		return -1, ""
	}
	index := slices.Index(deadlines, earliest)
	if waits[index].Kind == WaitSignal {
		return index, timedOut
	}
	return index, strconv.FormatInt(earliest, 10)
}

// suspend ends the attempt with a snooze until the earliest deadline.
func (host *fakeHost) suspend(waits []Wait) {
	isNewSignal := func(wait Wait) bool { return wait.Kind == WaitSignal && !host.reachedBeforeFollowUps[wait.Name] }
	if slices.ContainsFunc(waits, isNewSignal) && len(host.uncommitted[""]) > 0 {
		host.stop(Fatal("a job that was enqueued outside every step isn't added until this job completes, so it can't lead to " +
			"the signal; enqueue it inside a step"))
	}
	isForEvent := func(wait Wait) bool { return wait.Kind == WaitSignal || wait.Kind == WaitJobs }
	if index := slices.IndexFunc(waits, isForEvent); index >= 0 {
		host.WaitingFor = waits[index].Name
	}
	now := host.nowMs()
	earliest := slices.Min(host.deadlines(waits, now))
	if earliest == never {
		host.stop(Snooze(maxSnooze))
	}
	host.stop(Snooze(time.Duration(earliest-now) * time.Millisecond))
}

func (host *fakeHost) deadlines(waits []Wait, now int64) []int64 {
	deadlines := make([]int64, len(waits))
	for index, wait := range waits {
		deadlines[index] = host.deadline(wait, now)
	}
	return deadlines
}

// deadline returns when a wait expires. That counts from the first call.
func (host *fakeHost) deadline(wait Wait, now int64) int64 {
	if wait.Kind == WaitBackoff && host.postponed[wait.Name] {
		return max(host.begun[wait.Name].nextTryMs, now+minSnooze.Milliseconds())
	}
	if wait.Kind == WaitBackoff {
		return host.begun[wait.Name].nextTryMs
	}
	hasDeadline := wait.Kind == WaitSleep || wait.Duration != 0
	if value, ok := host.waits.signals[wait.Name]; ok && value == nil {
		if !hasDeadline {
			panic(fmt.Sprintf("the wait `%s` has no timeout, so it can't time out", wait.Name))
		}
		return now
	}
	if !hasDeadline {
		return never
	}
	host.waits.deadlines = withFirst(host.waits.deadlines, wait.Name, now+wait.Duration.Milliseconds())
	return host.waits.deadlines[wait.Name]
}

// event returns the value of a wait whose signal has arrived or whose jobs have finished, and otherwise nil.
func (host *fakeHost) event(wait Wait) *storedEvent {
	if value := host.waits.signals[wait.Name]; wait.Kind == WaitSignal && value != nil {
		return &storedEvent{Signal: value}
	}
	if wait.Kind != WaitJobs {
		return nil
	}
	jobs := make([]FinishedJob[json.RawMessage], len(wait.IDs))
	for i, id := range wait.IDs {
		job, ok := host.waits.finished[id]
		if !ok {
			return nil
		}
		jobs[i] = job
	}
	return &storedEvent{Jobs: jobs}
}

// storedEvent is the value of a wait that a signal or jobs have ended. That of a sleep is its wake-up time.
type storedEvent struct {
	Signal json.RawMessage                `json:"signal,omitzero"`
	Jobs   []FinishedJob[json.RawMessage] `json:"jobs,omitzero"`
}

// timedOut is the value of a wait for a signal that has timed out.
const timedOut = `"timed_out"`

// decodeWait returns the outcome of a wait, or false if its value belongs to a different step or wait.
func decodeWait(wait Wait, value string) (WaitOutcome, bool) {
	if wait.Kind == WaitSleep {
		_, err := strconv.ParseInt(value, 10, 64)
		return WaitOutcome{}, err == nil
	}
	var event storedEvent
	if json.Unmarshal([]byte(value), &event) != nil {
		return WaitOutcome{}, wait.Kind == WaitSignal && value == timedOut
	}
	if wait.Kind == WaitSignal {
		return WaitOutcome{Signal: event.Signal}, event.Signal != nil
	}
	for i, job := range event.Jobs {
		if string(job.Result) == "null" {
			event.Jobs[i].Result = nil
		}
	}
	hasID := func(job FinishedJob[json.RawMessage], id string) bool { return job.ID == id }
	return WaitOutcome{Jobs: event.Jobs}, event.Jobs != nil && slices.EqualFunc(event.Jobs, wait.IDs, hasID)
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
