package jobq

import "slices"

// A call is a step, a wait or a call of Patched that hasn't returned to the handler.
type call struct {
	kind  callKind
	phase phase
	// name is the name of a step, or the id of a patch.
	name string
	// parent is the step that contains the call, or empty.
	parent  string
	options stepOptions
	// isRetired tells a call of RetirePatch from one of Patched.
	isRetired bool
	// waits holds the waits that the handler passed, or the backoff of a step.
	waits []Wait

	// isReported is true once the host has been told that the handler has reached the call.
	isReported bool
	// turn is the position of the call's outcome in the history, starting at 1. It is 0 if there is nothing to replay.
	turn int
	// lastTry is the result of the step's latest try.
	lastTry try
	// reply is the next value that the caller receives from replies.
	reply   reply
	replies chan reply
}

type callKind uint8

const (
	stepCall callKind = iota
	waitCall
	patchCall
)

// A phase says what a call needs next.
type phase uint8

const (
	// asking: Patched needs its answer.
	asking phase = iota
	// due: a step needs to begin a try.
	due
	// running: the work of a step is running.
	running
	// succeeded: the value of a step needs to be stored.
	succeeded
	// failed: the failure of a try needs to be stored.
	failed
	// waiting: a wait, or the backoff of a step, isn't over.
	waiting
	// stored: the outcome needs to be handed over.
	stored
)

// A reply is what the scheduler tells the goroutine of a call. The kind of the call selects the field.
type reply struct {
	step      StepState
	wait      WaitOutcome
	isPatched bool
}

// names returns the names that the call has in the history.
func (c *call) names() []string {
	switch c.kind {
	case stepCall:
		return []string{c.name}
	case waitCall:
		names := make([]string, len(c.waits))
		for i, wait := range c.waits {
			names[i] = wait.Name
		}
		return names
	default:
		return nil
	}
}

// describe names the call in an error.
func (c *call) describe() string {
	switch c.kind {
	case stepCall:
		return "step `" + c.name + "`"
	case waitCall:
		return "wait `" + c.waits[0].Name + "`"
	default:
		return "patch `" + c.name + "`"
	}
}

// hasOpenTry reports whether the host has begun a try of the step, and hasn't stored how it ended.
func (c *call) hasOpenTry() bool {
	return c.phase == running || c.phase == succeeded || c.phase == failed
}

// calls holds the pending calls, in the order in which they entered their phases.
type calls []*call

// find returns the first call that matches, or nil.
func (list calls) find(matches func(*call) bool) *call {
	if index := slices.IndexFunc(list, matches); index >= 0 {
		return list[index]
	}
	return nil
}

// first returns the call that has been in this phase for the longest time, or nil.
func (list calls) first(wanted phase) *call {
	return list.find(func(c *call) bool { return c.phase == wanted })
}

// firstInnermost is like first, but skips the steps that contain pending calls.
func (list calls) firstInnermost(wanted phase) *call {
	return list.find(func(c *call) bool { return c.phase == wanted && list.firstInside(c.name) == nil })
}

// firstInside returns a call directly inside this step, or nil. The empty name stands for the handler.
func (list calls) firstInside(step string) *call {
	return list.find(func(c *call) bool { return c.parent == step })
}

// all returns the calls in this phase.
func (list calls) all(wanted phase) calls {
	return slices.DeleteFunc(slices.Clone(list), func(c *call) bool { return c.phase != wanted })
}

// earliestRecorded returns the call whose outcome comes first in the history, or nil.
func (list calls) earliestRecorded() *call {
	var earliest *call
	for _, c := range list {
		if c.turn > 0 && (earliest == nil || c.turn < earliest.turn) {
			earliest = c
		}
	}
	return earliest
}

func (list calls) isRunning(step string) bool {
	return list.find(func(c *call) bool { return c.phase == running && c.name == step }) != nil
}

func (list *calls) move(c *call, next phase) {
	list.remove(c)
	c.phase = next
	*list = append(*list, c)
}

func (list *calls) remove(c *call) {
	*list = slices.DeleteFunc(*list, func(other *call) bool { return other == c })
}
