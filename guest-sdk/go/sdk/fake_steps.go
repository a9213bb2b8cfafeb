package jobq

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The limits of the real host.
const (
	maxStepName    = 128
	maxStepValue   = 512 << 10
	maxStepMessage = 1 << 10
	minSnooze      = 100 * time.Millisecond
)

// fakeBackoff is the backoff of the fake job's type.
const fakeBackoff = time.Second

// fakeStep is a step or wait that an attempt has begun. Its value is in Fake.Steps.
type fakeStep struct {
	parent      string
	failedTries uint32
	// nextTryMs is when the next try is due, in milliseconds since the Unix epoch.
	nextTryMs int64
	// isOpenOnce says that a try that must not be repeated has begun and not ended.
	isOpenOnce bool
	failure    *StepFailure
	// isFollowed says that a step or wait with the same parent was first begun after the failure.
	isFollowed bool
}

// RetryJob changes the steps as `jobq retry` does: the next attempt tries a failed step again, unless another step or
// wait has begun since it failed.
func (fake *Fake) RetryJob() {
	fake.mutex.Lock()
	defer fake.mutex.Unlock()
	for name, step := range fake.begun {
		if step.failure != nil && !step.isFollowed {
			fake.begun[name] = &fakeStep{parent: step.parent}
			fake.history = slices.DeleteFunc(fake.history, func(ended string) bool { return ended == name })
		}
	}
}

func (host *fakeHost) BeginStep(name, parent string, isOnce bool) StepState {
	defer host.lock()()
	host.reachUnused(name)
	if parent != "" && host.begun[parent].isOpenOnce {
		host.refuse(name, "a step that runs only once can't contain steps")
	}
	if outcome, ok := host.outcome(name); ok {
		host.used[name] = true
		return outcome
	}
	host.checkHistory(parent)
	step := host.record(name, parent)
	if host.nowMs() < step.nextTryMs {
		return StepState{Kind: StepBackoff}
	}
	if step.isOpenOnce && isOnce {
		host.stop(Fatal("step `%s` was interrupted in an earlier attempt, may have had its effects, and must not be "+
			"repeated; if it had none, `jobq retry ID --from %s` runs it again", name, name))
	}
	step.isOpenOnce = isOnce
	host.used[name] = true
	return StepState{Kind: StepOpen}
}

func (host *fakeHost) FinishStep(name string, value []byte) {
	defer host.lock()()
	host.checkHistory(name)
	if len(value) > maxStepValue {
		host.refuse(name, "it would store more than %d bytes", maxStepValue)
	}
	host.store(name, string(value))
}

func (host *fakeHost) FailStep(name string, failure StepFailure, retry Answer, tries uint32) *StepFailure {
	defer host.lock()()
	delete(host.uncommitted, name)
	step := host.begun[name]
	step.isOpenOnce = false
	if retry.Kind != KindSnooze {
		step.failedTries++
		if retry.Kind == KindFatal || step.failedTries >= cmp.Or(tries, host.maxAttempts) {
			failure.Message = strings.ToValidUTF8(failure.Message[:min(len(failure.Message), maxStepMessage)], "")
			step.failure = &failure
			host.history = append(host.history, name)
			return step.failure
		}
	}
	step.nextTryMs = host.nowMs() + fakeDelay(retry).Milliseconds()
	host.postponed[name] = host.containsSteps(name)
	delete(host.used, name)
	return nil
}

func (host *fakeHost) StepHistory() []string {
	defer host.lock()()
	return slices.Clone(host.history)
}

func (host *fakeHost) ReachSteps(names []string) {
	defer host.lock()()
	for _, name := range names {
		host.reached[name] = true
	}
}

func (host *fakeHost) IsPatched(id, parent string) bool {
	defer host.lock()()
	host.patches = withFirst(host.patches, id, host.unreached(parent) == "")
	return host.patches[id]
}

func (host *fakeHost) Abort(message string) {
	defer host.lock()()
	host.stop(Fatal("%s", message))
}

func (host *fakeHost) Diverge(message string) {
	defer host.lock()()
	host.stop(Retry("%s", message))
}

func (host *fakeHost) containsSteps(name string) bool {
	for _, step := range host.begun {
		if step.parent == name {
			return true
		}
	}
	return false
}

// fakeDelay returns the time until the next try of a step.
func fakeDelay(retry Answer) time.Duration {
	switch retry.Kind {
	case KindRetryAfter:
		return retry.After
	case KindSnooze:
		return max(retry.After, minSnooze)
	default:
		return fakeBackoff
	}
}

func (host *fakeHost) outcome(name string) (StepState, bool) {
	if value, ok := host.Steps[name]; ok {
		return StepState{Kind: StepFinished, Value: []byte(value)}, true
	}
	if step := host.begun[name]; step != nil && step.failure != nil {
		return StepState{Kind: StepHasFailed, Failure: *step.failure}, true
	}
	return StepState{}, false
}

// record returns the step or wait with this name, and adds it if it is new.
func (host *fakeHost) record(name, parent string) *fakeStep {
	if host.begun[name] == nil {
		for _, step := range host.begun {
			if step.failure != nil && step.parent == parent {
				step.isFollowed = true
			}
		}
		host.begun = with(host.begun, name, &fakeStep{parent: parent})
	}
	return host.begun[name]
}

func (host *fakeHost) store(name, value string) {
	host.crashAt(host.CrashIn, name)
	host.Steps = with(host.Steps, name, value)
	host.history = append(host.history, name)
	host.commit(name)
	host.crashAt(host.CrashAfter, name)
}

func (host *fakeHost) crashAt(wanted, step string) {
	if step == wanted {
		host.CrashAfter, host.CrashIn = "", ""
		host.stop(ErrCrash)
	}
}

func (host *fakeHost) reachUnused(name string) {
	if name == "" || len(name) > maxStepName {
		host.refuse(name, "its name must have 1 to %d bytes", maxStepName)
	}
	if host.used[name] {
		host.refuseDuplicate(name)
	}
	host.reached[name] = true
}

// checkHistory ends the attempt unless it has reached everything that is recorded directly inside parent.
func (host *fakeHost) checkHistory(parent string) {
	if name := host.unreached(parent); name != "" {
		host.stop(leftHistory(name))
	}
}

// unreached returns a step or wait directly inside parent that this attempt hasn't reached, or "".
func (host *fakeHost) unreached(parent string) string {
	for _, name := range slices.Sorted(maps.Keys(host.begun)) {
		if host.begun[name].parent == parent && !host.reached[name] {
			return name
		}
	}
	return ""
}

func leftHistory(name string) error {
	return Retry("the replay has left its history: it didn't reach `%s`, which an earlier attempt recorded; restore the "+
		"old code, or guard the change with Patched", name)
}

func (host *fakeHost) refuseDuplicate(name string) {
	host.refuse(name, "this attempt has already used that name; give each its own, in a loop with StepN")
}

func (host *fakeHost) refuse(name, format string, args ...any) {
	host.stop(Fatal("`%s` was refused: %s", name, fmt.Sprintf(format, args...)))
}
