package jobq

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The limits of the real host.
const (
	maxStepName    = 128
	maxStepValue   = 512 << 10
	maxStepsTotal  = 16 << 20
	maxSteps       = 1000
	maxStepMessage = 1 << 10
	minSnooze      = 100 * time.Millisecond
)

// fakeBackoff is the backoff of the fake job's type.
const fakeBackoff = time.Second

type fakeKind uint8

const (
	// presetKind is a value that the test has supplied, which fits a step or a wait.
	presetKind fakeKind = iota
	stepKind
	waitKind
	// patchKind is the marker of a patch, which a replay must reach.
	patchKind
	retiredPatchKind
)

// fakeStep is a step or wait that an attempt has begun. Its value is in Fake.Steps.
type fakeStep struct {
	kind        fakeKind
	parent      string
	failedTries uint32
	// nextTryMs is when the next try is due, in milliseconds since the Unix epoch.
	nextTryMs int64
	// isOnce says that the latest try must not be repeated.
	isOnce bool
	// openTries counts the tries that have begun and not ended.
	openTries int
	failure   *StepFailure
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
			fake.begun[name] = &fakeStep{kind: step.kind, parent: step.parent}
			fake.history = slices.DeleteFunc(fake.history, func(ended string) bool { return ended == name })
		}
	}
}

func (host *fakeHost) BeginStep(name, parent string, isOnce bool) StepState {
	defer host.lock()()
	host.reachUnused(name)
	host.checkParent(name, parent)
	host.refuseKind(name, waitKind)
	if outcome, ok := host.outcome(name); ok {
		host.used[name] = true
		return outcome
	}
	host.checkHistory(parent)
	step := host.record(name, parent, stepKind)
	if host.nowMs() < step.nextTryMs {
		return StepState{Kind: StepBackoff}
	}
	if isOnce && step.openTries > 0 {
		host.stop(Fatal("step `%s` was interrupted in an earlier attempt, may have had its effects, and must not be "+
			"repeated; if it had none, `jobq retry ID --from %s` runs it again", name, name))
	}
	step.isOnce = isOnce
	step.openTries++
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
	step.openTries--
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

func (host *fakeHost) IsPatched(id, parent string, isRetired bool) bool {
	defer host.lock()()
	if answer, ok := host.patches[id]; ok {
		return answer
	}
	marker, retired := "patch:"+id, "retired:"+id
	host.reachUnused(marker)
	host.checkParent(marker, parent)
	isRecorded := host.begun[marker] != nil || host.begun[retired] != nil
	isNew := !isRecorded && host.unreached(parent) == ""
	if isNew && isRetired {
		host.record(retired, parent, retiredPatchKind)
	} else if isNew {
		host.record(marker, parent, patchKind)
	}
	host.patches = with(host.patches, id, isRecorded || isNew)
	return isRecorded || isNew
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
func (host *fakeHost) record(name, parent string, kind fakeKind) *fakeStep {
	if host.begun[name] == nil {
		if len(host.begun) >= maxSteps {
			host.refuse(name, "a job can have at most %d steps", maxSteps)
		}
		for _, step := range host.begun {
			if step.failure != nil && step.parent == parent {
				step.isFollowed = true
			}
		}
		host.begun = with(host.begun, name, &fakeStep{kind: kind, parent: parent})
	}
	return host.begun[name]
}

func (host *fakeHost) store(name, value string) {
	total := len(value)
	for _, stored := range host.Steps {
		total += len(stored)
	}
	if total > maxStepsTotal {
		host.refuse(name, "the values of the job's steps would have more than %d bytes", maxStepsTotal)
	}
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

func (host *fakeHost) checkParent(name, parent string) {
	if parent != "" && host.begun[parent].isOnce {
		host.refuse(name, "a step that runs only once can't contain steps")
	}
}

// refuseKind ends the attempt if an earlier one has used the name for this kind.
func (host *fakeHost) refuseKind(name string, kind fakeKind) {
	if step := host.begun[name]; step != nil && step.kind == kind {
		host.stop(otherKind(name))
	}
}

// checkHistory ends the attempt unless it has reached everything that is recorded directly inside parent.
func (host *fakeHost) checkHistory(parent string) {
	if name := host.unreached(parent); name != "" {
		host.stop(leftHistory(name))
	}
}

// unreached returns a step or wait directly inside parent that this attempt hasn't reached, or "".
func (host *fakeHost) unreached(parent string) string {
	first := ""
	for name, step := range host.begun {
		if step.parent == parent && step.kind != retiredPatchKind && !host.reached[name] && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

func leftHistory(name string) error {
	remedy := "restore the old code, or guard the change with Patched"
	if strings.HasPrefix(name, "patch:") {
		remedy = "restore the call of Patched, or call RetirePatch in its place"
	}
	return Retry("the replay has left its history: it didn't reach `%s`, which an earlier attempt recorded; %s", name, remedy)
}

func otherKind(name string) error {
	return Retry("the replay has left its history: an earlier attempt used the name `%s` for another kind of step, or "+
		"for other jobs", name)
}

func (host *fakeHost) refuseDuplicate(name string) {
	host.refuse(name, "this attempt has already used that name; give each its own, in a loop with StepN")
}

func (host *fakeHost) refuse(name, format string, args ...any) {
	host.stop(Fatal("`%s` was refused: %s", name, fmt.Sprintf(format, args...)))
}
