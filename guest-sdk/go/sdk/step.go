package jobq

import (
	"encoding/json"
	"fmt"
	"runtime/debug"
)

// Step runs a durable step. It returns the value that an earlier attempt stored under this name, or else calls run and
// stores its result as JSON. Every attempt, including the first, gets the value that is parsed from that JSON.
//
// If run fails, the step is tried again after the backoff of the job's type. Meanwhile, the steps of other goroutines
// continue; if there are none, the attempt ends as it does in Context.Sleep. The failure is final once run has returned
// a fatal error, or the step has used all its Tries. Only then does Step return an error, which is a *StepFailed.
//
// If the name or the value is refused, or the stored value isn't a T, Step doesn't return, and the job is dead. A panic
// in run fails the attempt, and can't be recovered outside run.
//
// Steps may run in several goroutines. They return one at a time, and in the same order in every attempt. While one is
// pending, other goroutines must keep their timers and I/O inside steps.
//
// The result is recorded exactly once, but the effects happen at least once: if an attempt dies after an effect and
// before the result is stored, the next attempt repeats it. Pass Context.StepKey to external systems as an idempotency
// key.
//
// Jobs enqueued by run, or by goroutines that it starts, exist only if the step finishes.
func Step[T any](ctx *Context, name string, run func() (T, error), options ...StepOption) (T, error) {
	return step(ctx, name, run, stepOptions{}.with(options))
}

// StepOnce is a step that must not be repeated. It has one try by default, and can't contain steps. If a try is
// interrupted, for example by a crash, the job is dead.
func StepOnce[T any](ctx *Context, name string, run func() (T, error), options ...StepOption) (T, error) {
	return step(ctx, name, run, stepOptions{isOnce: true, tries: 1}.with(options))
}

// StepN runs a step in a loop: StepN(ctx, "page", 7, …) is the step "page:7". n should identify the work, like a page
// number or a customer id.
func StepN[T any](ctx *Context, name string, n any, run func() (T, error), options ...StepOption) (T, error) {
	return Step(ctx, fmt.Sprintf("%s:%v", name, n), run, options...)
}

// StepKey is an idempotency key for a step: the id of the job, a colon, and the name. It is the same in every attempt.
func (ctx *Context) StepKey(name string) string {
	return ctx.job.ID + ":" + name
}

// Patched reports whether this job takes the new branch of a change to its workflow. It returns false if an earlier
// attempt passed this point before the call was added. Within a job, every call with the same id returns the same
// answer.
//
// Once no unfinished job takes the old branch, remove it, and call RetirePatch instead.
func (ctx *Context) Patched(id string) bool {
	answer, err := ctx.submit(&call{kind: patchCall, phase: asking, name: id})
	return err == nil && answer.isPatched
}

// RetirePatch takes the place of Patched once only the new branch is left. Jobs that have taken that branch can't
// continue without one of the two calls. Remove this call when they have all finished.
func (ctx *Context) RetirePatch(id string) {
	// The only error is that the attempt has ended, which leaves nothing to record.
	_, _ = ctx.submit(&call{kind: patchCall, phase: asking, name: id, isRetired: true})
}

// A StepOption changes how a step is tried.
type StepOption func(*stepOptions)

// Tries sets how many tries may fail before the failure of a step is final. Zero means the job's MaxAttempts, which is
// the default except for StepOnce.
func Tries(tries uint32) StepOption {
	return func(options *stepOptions) { options.tries = tries }
}

type stepOptions struct {
	isOnce bool
	tries  uint32
}

func (options stepOptions) with(changes []StepOption) stepOptions {
	for _, change := range changes {
		change(&options)
	}
	return options
}

// A try is the result of one run of a step's work: a value as JSON, or a failure and the retry that it asks for.
type try struct {
	value   []byte
	failure *StepFailure
	retry   Answer
}

func step[T any](ctx *Context, name string, run func() (T, error), options stepOptions) (T, error) {
	c := &call{kind: stepCall, phase: due, name: name, options: options}
	var value T
	first, err := ctx.submit(c)
	if err != nil {
		return value, err
	}
	state := first.step
	refuse := ctx.Diverge
	for state.Kind == StepOpen {
		refuse = ctx.Abort
		state = ctx.scheduler.endTry(c, runTry(ctx, c, run)).step
	}
	if state.Kind == StepHasFailed {
		return value, newStepFailed(name, state.Failure)
	}
	// The handler would take an error to mean that the step has failed.
	if err := json.Unmarshal(state.Value, &value); err != nil {
		refuse(fmt.Sprintf("the stored value of step `%s` isn't what this handler expects: %v; if an earlier version of "+
			"the handler stored it, `jobq retry ID --from %s` runs the step again", name, err, name))
	}
	return value, nil
}

func runTry[T any](ctx *Context, c *call, run func() (T, error)) try {
	hasReturned := false
	defer func() {
		if value := recover(); value != nil {
			crash(value)
		}
		if !hasReturned {
			ctx.scheduler.forsake(c)
		}
	}()
	value, err := runInStep(ctx, c.name, run)
	hasReturned = true
	if err != nil {
		return ctx.failedTry(c.name, err)
	}
	text, err := json.Marshal(value)
	if err != nil {
		ctx.Abort(fmt.Sprintf("failed to write the value of step `%s` as JSON: %v", c.name, err))
	}
	return try{value: text}
}

func (ctx *Context) failedTry(step string, err error) try {
	retry := AnswerOf(err)
	if retry.Kind != KindSnooze {
		// With this verb, an error that carries a stack trace prints it.
		ctx.Warn(fmt.Sprintf("a try of step `%s` failed: %+v", step, err))
	}
	failure := failureOf(err)
	return try{failure: &failure, retry: retry}
}

// crash repeats a panic on a goroutine where nothing can recover it. A handler that continued after a step without an
// outcome would take a different path in its replay.
func crash(value any) {
	message := fmt.Sprintf("%v\n\n%s", value, debug.Stack())
	go func() { panic(message) }()
	select {}
}

// submit passes a call of the current goroutine to the scheduler, and returns the first reply.
func (ctx *Context) submit(c *call) (reply, error) {
	if ctx.hasEnded.Load() {
		return reply{}, ErrAttemptEnded
	}
	parent, hasEnded := ctx.owners.step()
	if hasEnded {
		ctx.Abort(fmt.Sprintf("a goroutine of step `%s` reached %s after that step had ended; wait for its goroutines",
			parent, c.describe()))
	}
	if parent != "" && c.kind == waitCall {
		ctx.Abort(fmt.Sprintf("%s is inside step `%s`; move it out of the step", c.describe(), parent))
	}
	c.parent = parent
	return ctx.scheduler.submit(c), nil
}
