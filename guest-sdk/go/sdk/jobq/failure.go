package jobq

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"
)

// maxDetails is the size in bytes above which the host drops the details of a failure.
const maxDetails = 8 << 10

// These limits keep the causes that errors.Is finds well within maxDetails. Sentinel errors are short.
const (
	maxCauses      = 16
	maxCauseLength = 200
)

// shrinkingLimits are tried in order, until the details fit. The last stores nothing for errors.As.
var shrinkingLimits = []causeLimits{
	{depth: 3, fieldSize: 6 << 10},
	{depth: 1, fieldSize: 6 << 10},
	{depth: 1, fieldSize: 1 << 10},
	{depth: 1, fieldSize: 128},
	{depth: 0},
}

// standardErrors are the targets that errors commonly match with an Is method, without wrapping them.
var standardErrors = []error{
	context.Canceled, context.DeadlineExceeded, errors.ErrUnsupported, fs.ErrExist, fs.ErrNotExist, fs.ErrPermission,
}

// Settle returns the error to end the attempt with, given the handler's, which may be nil. If that is or wraps the error
// of a step, the step runs again in the next attempt. Attempt and the bindings call it; handlers don't.
func (ctx *Context) Settle(err error) error {
	if err == nil {
		return ctx.path.check(ctx.Host)
	}
	if fatal := ctx.path.err(); fatal != nil {
		return fatal
	}
	failed := failedStepsIn(err)
	for _, step := range failed {
		// Running the step again could repeat what the handler has done instead.
		if diverged := step.diverged(&ctx.path); diverged != nil {
			return notCaughtAgain(diverged, err)
		}
	}
	for _, step := range failed {
		for _, name := range step.names() {
			if failure := ctx.RetryStep(name); failure != nil {
				return failure.of(name)
			}
		}
	}
	// A test can then compare the error of Attempt with the one that the step returned.
	if step, ok := err.(*failedStep); ok {
		return step.err
	}
	return err
}

// failedStep is the error that a step returns. Its address tells it from an equal error that has another origin.
type failedStep struct {
	name string
	err  error
	// nested names the steps inside this one whose errors it wraps.
	nested []string
	// caughtBy is the step or wait with which an earlier attempt went on, if the failure is replayed.
	caughtBy string
}

func (step *failedStep) Error() string { return step.err.Error() }
func (step *failedStep) Unwrap() error { return step.err }

// names returns the steps that have to run again in order to retry this one.
func (step *failedStep) names() []string {
	return append(slices.Clone(step.nested), step.name)
}

// failureDetails is what a later attempt needs, besides the message, in order to rebuild an error.
type failureDetails struct {
	Kind  Kind          `json:"kind"`
	After time.Duration `json:"after,omitempty"`
	// Causes holds the type and message of each error that errors.Is would find.
	Causes []string `json:"causes,omitempty"`
	// Values holds the errors that errors.As would find.
	Values []storedCause `json:"values,omitempty"`
	Nested []string      `json:"nested,omitempty"`
}

func detailsOf(err error, limits causeLimits) failureDetails {
	answer := AnswerOf(err)
	return failureDetails{Kind: answer.Kind, After: answer.After, Causes: causesOf(err), Values: storeCauses(err, limits)}
}

// marshalDetails returns as much of the step's error as the host stores.
func (step *failedStep) marshalDetails() string {
	var text []byte
	for _, limits := range shrinkingLimits {
		details := detailsOf(step.err, limits)
		details.Nested = step.nested
		text = mustMarshal(details)
		if len(text) <= maxDetails {
			break
		}
	}
	return string(text)
}

// replayedError stands in for the error of an earlier attempt.
type replayedError struct {
	message string
	details failureDetails
}

func (err *replayedError) Error() string { return err.message }

// Is reports whether the original error was or wrapped one with the type and message of target.
func (err *replayedError) Is(target error) bool {
	return slices.Contains(err.details.Causes, describe(target))
}

func (err *replayedError) answer() Answer {
	return Answer{Kind: err.details.Kind, After: err.details.After}
}

// failures holds the steps that have failed in one attempt.
type failures struct {
	mutex sync.Mutex
	steps []*failedStep
}

// since returns the steps that have failed after the first count.
func (failures *failures) since(count int) []*failedStep {
	failures.mutex.Lock()
	defer failures.mutex.Unlock()
	return failures.steps[count:]
}

func (failures *failures) count() int { return len(failures.since(0)) }

// add records that a step has just failed, and returns its error and what to store. earlier is the count when the step
// began.
func (failures *failures) add(name string, err error, earlier int) (*failedStep, StepFailure) {
	step := &failedStep{name: name, err: err}
	for _, cause := range failedStepsIn(err) {
		if slices.Contains(failures.since(earlier), cause) {
			step.nested = append(step.nested, cause.names()...)
		}
	}
	failures.push(step)
	return step, StepFailure{Message: err.Error(), Details: step.marshalDetails()}
}

// replay records that a step has failed in an earlier attempt, and returns its error.
func (failures *failures) replay(name string, caught CaughtFailure) *failedStep {
	replayed := &replayedError{message: caught.Message}
	// If the host has dropped the details, the error is retried like any other.
	_ = json.Unmarshal([]byte(caught.Details), &replayed.details)
	step := &failedStep{name: name, err: replayed, nested: replayed.details.Nested, caughtBy: caught.CaughtBy}
	failures.push(step)
	return step
}

func (failures *failures) push(step *failedStep) {
	failures.mutex.Lock()
	defer failures.mutex.Unlock()
	failures.steps = append(failures.steps, step)
}

// diverged returns the step, or one nested in it, if its failure is replayed and the handler hasn't gone on as before.
func (step *failedStep) diverged(path *path) *failedStep {
	var found *failedStep
	walk(step, func(err error) bool {
		cause, ok := err.(*failedStep)
		if ok && cause.caughtBy != "" && !path.hasReached(cause.caughtBy) && slices.Contains(step.names(), cause.name) {
			found = cause
		}
		return found == nil
	})
	return found
}

// failedStepsIn returns the steps whose errors err is or wraps. It leaves out the steps that those errors wrap in turn,
// because the handler has moved past them.
func failedStepsIn(err error) []*failedStep {
	var steps []*failedStep
	walk(err, func(cause error) bool {
		step, ok := cause.(*failedStep)
		if ok {
			steps = append(steps, step)
		}
		return !ok
	})
	return steps
}

func causesOf(err error) []string {
	var causes []string
	for _, standard := range standardErrors {
		if errors.Is(err, standard) {
			causes = append(causes, describe(standard))
		}
	}
	walk(err, func(cause error) bool {
		if replayed, ok := cause.(*replayedError); ok {
			causes = append(causes, replayed.details.Causes...)
		} else if text := describe(cause); len(text) <= maxCauseLength {
			causes = append(causes, text)
		}
		return true
	})
	// Sentinel errors are the innermost ones, so they are found last.
	slices.Reverse(causes)
	return causes[:min(len(causes), maxCauses)]
}

func describe(err error) string { return fmt.Sprintf("%T %v", err, err) }

// walk calls visit with err and, if that returns true, goes on with the errors that err wraps.
func walk(err error, visit func(error) bool) {
	if err == nil || !visit(err) {
		return
	}
	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		walk(wrapper.Unwrap(), visit)
	case interface{ Unwrap() []error }:
		for _, cause := range wrapper.Unwrap() {
			walk(cause, visit)
		}
	}
}
