package jobq

import (
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// path notices when a replayed failure leads the handler elsewhere than the original did. The handler could then do a
// second thing in place of the failed step.
//
// The host records only which step or wait began next, and that may belong to any goroutine. So other goroutines are
// given time to reach it, and a new step of theirs is no proof of another path.
type path struct {
	mutex sync.Mutex
	// reached holds the names of the steps and waits that this attempt has reached.
	reached map[string]bool
	// latest is the replayed failure that is the handler's latest outcome, or nil.
	latest *replay
	// doubted holds the failures after which another goroutine has begun a new step. They are judged later.
	doubted []*replay
	// fatal ends the attempt, even if the handler ignores it.
	fatal error
}

// A replay is a replayed failure, and the goroutine that got it.
type replay struct {
	step      *failedStep
	goroutine string
}

func (path *path) reach(names []string) {
	path.mutex.Lock()
	defer path.mutex.Unlock()
	for _, name := range names {
		path.reached = with(path.reached, name, true)
	}
}

func (path *path) hasReached(name string) bool {
	path.mutex.Lock()
	defer path.mutex.Unlock()
	return path.reached[name]
}

// replayed records that the calling goroutine has got the failure of an earlier attempt.
func (path *path) replayed(step *failedStep) {
	path.mutex.Lock()
	defer path.mutex.Unlock()
	path.latest = &replay{step, currentGoroutine()}
}

// moveOn records that the handler has got any other outcome.
func (path *path) moveOn() {
	path.mutex.Lock()
	defer path.mutex.Unlock()
	path.latest = nil
}

// err returns the fatal error, if the handler has taken another path.
func (path *path) err() error {
	path.mutex.Lock()
	defer path.mutex.Unlock()
	return path.fatal
}

// suspects returns the replayed failures after which the handler has yet to go on as it did before.
func (path *path) suspects() []*replay {
	path.mutex.Lock()
	defer path.mutex.Unlock()
	suspects := slices.Clone(path.doubted)
	if path.latest != nil && !slices.Contains(suspects, path.latest) {
		suspects = append(suspects, path.latest)
	}
	return slices.DeleteFunc(suspects, func(suspect *replay) bool { return path.reached[suspect.step.caughtBy] })
}

// beforeStep returns the check to make if the step turns out never to have begun before. Waiting for other goroutines
// comes first, because a step that has begun would count as interrupted if one of them ended the attempt.
func (path *path) beforeStep(host Host) (check func() error) {
	var proven, doubted []*replay
	for _, suspect := range path.suspects() {
		host.Yield()
		if suspect.goroutine != currentGoroutine() && host.Goroutines() > 1 {
			doubted = append(doubted, suspect)
		} else if !path.awaitCatch(host, suspect) {
			proven = append(proven, suspect)
		}
	}
	return func() error { return path.judge(proven, doubted) }
}

// check returns an error if the handler has taken another path. Call it before the attempt may be suspended or complete.
func (path *path) check(host Host) error {
	for _, suspect := range path.suspects() {
		if !path.awaitCatch(host, suspect) {
			return path.judge([]*replay{suspect}, nil)
		}
	}
	return path.err()
}

// awaitCatch reports whether another goroutine reaches, in time, the step or wait that followed the failure.
func (path *path) awaitCatch(host Host, suspect *replay) bool {
	deadline := time.Now().Add(patience(host))
	for !path.hasReached(suspect.step.caughtBy) && host.Goroutines() > 1 && time.Now().Before(deadline) {
		time.Sleep(checkInterval)
	}
	return path.hasReached(suspect.step.caughtBy)
}

func (path *path) judge(proven, doubted []*replay) error {
	path.mutex.Lock()
	defer path.mutex.Unlock()
	for _, suspect := range doubted {
		if !slices.Contains(path.doubted, suspect) {
			path.doubted = append(path.doubted, suspect)
		}
	}
	if path.fatal == nil && len(proven) > 0 {
		path.fatal = notCaughtAgain(proven[0].step, proven[0].step)
	}
	return path.fatal
}

// notCaughtAgain explains that the handler didn't go on after a replayed failure as it did before.
func notCaughtAgain(step *failedStep, cause error) error {
	return Fatal("step `%s` failed in an earlier attempt and the handler went on to `%s`, but this time it didn't; a "+
		"replayed error keeps only its message and the types and exported fields of its causes, so test it with "+
		"errors.Is, jobq.AnswerOf, or errors.As and a concrete type, or return the outcome from the step; "+
		"`jobq retry ID --from %s` runs the step again: %v", step.name, step.caughtBy, step.name, cause)
}

// currentGoroutine returns the id of the calling goroutine. Go reveals it only in a stack trace, which starts with
// "goroutine 7 [running]".
func currentGoroutine() string {
	header := make([]byte, 32)
	length := runtime.Stack(header, false)
	return strings.Fields(string(header[:length]))[1]
}
