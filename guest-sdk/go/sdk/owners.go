package jobq

import (
	"sync"
	"unsafe"
)

// The profiler's labels are the only state that a goroutine passes on to those it starts. The runtime keeps these two
// functions available to other packages (go.dev/issue/67401); runtime/pprof itself is too slow to initialise.

//go:linkname getLabels runtime/pprof.runtime_getProfLabel
func getLabels() unsafe.Pointer

//go:linkname setLabels runtime/pprof.runtime_setProfLabel
func setLabels(labels unsafe.Pointer)

// owners tracks which step each goroutine is in, and therefore which step owns the jobs that it enqueues.
type owners struct {
	mutex     sync.Mutex
	byLabels  map[unsafe.Pointer]*owner
	openSteps int
}

// An owner is a step or the attempt. Its address serves as the labels of its goroutines.
type owner struct {
	// To the runtime, this is an empty set of labels. It must be the first field.
	_ []struct{ key, value string }
	// step is empty for the attempt.
	step  string
	ended bool
}

// runInStep calls run with the step as the owner of the jobs that it enqueues.
func runInStep[T any](ctx *Context, step string, run func() (T, error)) (T, error) {
	outer := getLabels()
	defer setLabels(outer)
	defer ctx.owners.end(ctx.owners.enter(step))
	return run()
}

// enter gives the calling goroutine a new owner.
func (owners *owners) enter(step string) *owner {
	owners.mutex.Lock()
	defer owners.mutex.Unlock()
	entered := &owner{step: step}
	owners.byLabels = with(owners.byLabels, unsafe.Pointer(entered), entered)
	if step != "" {
		owners.openSteps++
	}
	setLabels(unsafe.Pointer(entered))
	return entered
}

func (owners *owners) end(step *owner) {
	owners.mutex.Lock()
	defer owners.mutex.Unlock()
	step.ended = true
	owners.openSteps--
}

// current returns the step of the calling goroutine, or "" if it is in none.
func (owners *owners) current() (string, error) {
	owners.mutex.Lock()
	defer owners.mutex.Unlock()
	switch owner := owners.byLabels[getLabels()]; {
	case owner == nil && owners.openSteps > 0:
		return "", Fatal("a job was enqueued during a step, by a goroutine that the handler didn't start or that has " +
			"pprof labels, so its owner is unknown; enqueue it from the step's own goroutine")
	case owner == nil:
		return "", nil
	case owner.ended:
		return "", Fatal("step `%s` enqueued a job after it had ended; wait for its goroutines", owner.step)
	default:
		return owner.step, nil
	}
}

// step returns the step that the calling goroutine runs or was started in, or "", and whether that try has ended.
func (owners *owners) step() (name string, hasEnded bool) {
	owners.mutex.Lock()
	defer owners.mutex.Unlock()
	owner := owners.byLabels[getLabels()]
	if owner == nil {
		return "", false
	}
	return owner.step, owner.ended
}

// with sets an entry of a map that may be nil.
func with[K comparable, V any](entries map[K]V, key K, value V) map[K]V {
	if entries == nil {
		entries = map[K]V{}
	}
	entries[key] = value
	return entries
}
