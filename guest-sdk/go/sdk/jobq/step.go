package jobq

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Step runs a durable step. It returns the value that an earlier attempt stored under this name, or else calls run and
// stores its result as JSON.
//
// If run fails, Step returns an error that wraps run's. If the handler goes on to another step or wait, later attempts
// get that error without calling run. It keeps its message, up to 1 KiB, and works with errors.Is and AnswerOf.
// errors.As finds concrete types in it, with their exported fields, but no interfaces. If the handler then goes on
// differently, the job is dead. If the handler returns the error, as it is or wrapped with %w, the next attempt calls
// run again.
//
// Steps may run in several goroutines. They return one at a time, and in the same order in every attempt.
//
// The result is recorded exactly once, but the effects happen at least once: if an attempt dies after an effect and
// before the result is stored, the next attempt repeats it. Pass Context.StepKey to external systems as an idempotency
// key.
//
// Jobs enqueued by run, or by goroutines that it starts, exist only if the step finishes.
func Step[T any](ctx *Context, name string, run func() (T, error)) (T, error) {
	return step(ctx, name, true, run)
}

// StepOnce is a step that must not be repeated: if an earlier attempt began it and didn't finish it, StepOnce returns a
// fatal error. If run fails and you know that it had no effect, call Context.Forget before returning the error.
func StepOnce[T any](ctx *Context, name string, run func() (T, error)) (T, error) {
	return step(ctx, name, false, run)
}

// StepN runs a step in a loop: StepN(ctx, "page", 7, …) is the step "page:7". n should identify the work, like a page
// number or a customer id.
func StepN[T any](ctx *Context, name string, n any, run func() (T, error)) (T, error) {
	return Step(ctx, fmt.Sprintf("%s:%v", name, n), run)
}

// StepKey is an idempotency key for a step: the id of the job, a colon, and the name. It is the same in every attempt.
func (ctx *Context) StepKey(name string) string {
	return ctx.job.ID + ":" + name
}

// Forget deletes a step, so that it runs again, in this attempt or a later one.
func (ctx *Context) Forget(name string) error {
	if failure := ctx.ForgetStep(name); failure != nil {
		return failure.of(name)
	}
	return nil
}

// Sleep waits durably, without occupying a worker. The sleep is a step that stores the wake-up time.
//
// Until then, Sleep doesn't return: the host ends the attempt as snoozed, and the next attempt starts from the top.
// Deferred calls don't run, recover has no effect, and other goroutines are stopped. Once that time has passed, Sleep
// returns ctx.Err(). Like any step, it returns a fatal error if the handler has gone on differently after a replayed
// failure.
func (ctx *Context) Sleep(name string, duration time.Duration) error {
	err := ctx.wait([]string{name}, func() *StepError {
		ctx.SleepStep(name, duration)
		return nil
	})
	if err != nil {
		return err
	}
	return ctx.Err()
}

func step[T any](ctx *Context, name string, mayRepeat bool, run func() (T, error)) (T, error) {
	var value, none T
	isNested := ctx.owners.isInStep()
	earlierFailures := ctx.failures.count()
	started, err := ctx.begin(name, isNested)
	if err != nil {
		return none, err
	}
	if started.Failure != nil {
		replayed := ctx.failures.replay(name, *started.Failure)
		if !isNested {
			ctx.path.replayed(replayed)
		}
		return none, replayed
	}
	stored := started.Value
	if stored == nil {
		if started.Interrupted > 0 && !mayRepeat {
			err = Fatal("step `%s` was interrupted in an earlier attempt, may have had its effects, and must not be "+
				"repeated; if it had none, `jobq retry ID --from %s` runs it again", name, name)
		} else {
			stored, err = runAndStore(ctx, name, isNested, run)
		}
		if err != nil {
			return none, ctx.fail(name, isNested, err, earlierFailures)
		}
	} else if !isNested {
		ctx.path.moveOn()
	}
	// What was just stored is read back too, so that every attempt sees the same.
	if err := json.Unmarshal(stored, &value); err != nil {
		return none, Fatal("the stored value of step `%s` isn't what this handler expects: %v; if an earlier version of the "+
			"handler stored it, `jobq retry ID --from %s` runs the step again", name, err, name)
	}
	return value, nil
}

// begin begins a step in its turn, unless the handler has taken another path than in an earlier attempt.
func (ctx *Context) begin(name string, isNested bool) (Started, error) {
	ctx.path.reach([]string{name})
	checkPath := func() error { return nil }
	if !isNested {
		isStored, err := ctx.takeTurn([]string{name})
		if err != nil {
			return Started{}, err
		}
		if !isStored {
			checkPath = ctx.path.beforeStep(ctx.Host)
		}
	}
	started, failure := ctx.BeginStep(name)
	if failure != nil {
		return Started{}, failure.of(name)
	}
	if started.Value == nil && started.Failure == nil && started.Interrupted == 0 {
		if err := checkPath(); err != nil {
			// Otherwise, a manual retry would take the step for an interrupted one, and run it.
			_ = ctx.ForgetStep(name)
			return Started{}, err
		}
	}
	return started, nil
}

// takeTurn returns when the handler may go on with a step or with waits, and reports whether there is a stored outcome.
func (ctx *Context) takeTurn(names []string) (isStored bool, err error) {
	isStored, failure := ctx.turns.begin(ctx.Host, names)
	if failure != nil {
		return false, failure.ofAny(names)
	}
	return isStored, ctx.path.err()
}

// end calls store, which stores a new outcome, and returns when the handler may have that outcome.
func (ctx *Context) end(isNested bool, store func() *StepError) *StepError {
	if isNested {
		return store()
	}
	defer ctx.path.moveOn()
	return ctx.turns.record(ctx.Host, store)
}

// runAndStore runs an open step, stores its value, and returns that as JSON.
func runAndStore[T any](ctx *Context, name string, isNested bool, run func() (T, error)) ([]byte, error) {
	value, err := runInStep(ctx, name, run)
	if err != nil {
		return nil, err
	}
	stored, err := json.Marshal(value)
	if err != nil {
		return nil, Fatal("failed to write the value of step `%s` as JSON: %v", name, err)
	}
	finish := func() *StepError { return ctx.FinishStep(name, stored, !isNested) }
	if failure := ctx.end(isNested, finish); failure != nil {
		return nil, failure.of(name)
	}
	return stored, nil
}

// fail stores that a step has failed, and returns the error for the handler.
func (ctx *Context) fail(name string, isNested bool, err error, earlierFailures int) error {
	failed, stored := ctx.failures.add(name, err, earlierFailures)
	fail := func() *StepError { return ctx.FailStep(name, stored, !isNested) }
	if failure := ctx.end(isNested, fail); failure != nil {
		return failure.of(name)
	}
	return failed
}

// StepErrorKind says why the host refused a step.
type StepErrorKind uint8

const (
	// StepTooLarge: the value is larger than Limit bytes.
	StepTooLarge StepErrorKind = iota
	// StepTooMany: the job has Limit steps already.
	StepTooMany
	// StepDuplicate: this attempt has begun a step with this name before.
	StepDuplicate
	// StepLeaseLost: the attempt no longer owns its job.
	StepLeaseLost
	// StepInvalid: the name, the value or an awaited job was refused.
	StepInvalid
)

// StepError is a step that the host refused.
type StepError struct {
	Kind  StepErrorKind
	Limit uint64
	Why   string
	Step  string
}

func (err *StepError) of(name string) *StepError {
	err.Step = name
	return err
}

// ofAny names the first few of several waits, because the host doesn't say which one it refuses.
func (err *StepError) ofAny(names []string) *StepError {
	return err.of(strings.Join(names[:min(len(names), 3)], "`, `"))
}

func (err *StepError) Error() string {
	switch err.Kind {
	case StepTooLarge:
		return fmt.Sprintf("step `%s` would store more than %d bytes", err.Step, err.Limit)
	case StepTooMany:
		return fmt.Sprintf("step `%s` exceeds the limit: a job has at most %d steps", err.Step, err.Limit)
	case StepDuplicate:
		return fmt.Sprintf("step `%s` was used twice in this attempt; give each its own name, in a loop with StepN", err.Step)
	case StepLeaseLost:
		return fmt.Sprintf("this attempt no longer owns its job; step `%s` was not stored", err.Step)
	default:
		return fmt.Sprintf("step `%s` was refused: %s", err.Step, err.Why)
	}
}

func (err *StepError) answer() Answer {
	kind := KindFatal
	if err.Kind == StepLeaseLost {
		kind = KindRetry
	}
	return Answer{Kind: kind, Message: err.Error()}
}
