//go:build wasip1

package export_jobq_handler_handler

import (
	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	workflow "plugin.local/jobq/bindings/jobq_handler_workflow"
	. "plugin.local/jobq/bindings/wit/types"
)

func (attempt) BeginStep(name, parent string, isOnce bool) jobq.StepState {
	state := hostcall.Receive(func() workflow.StepState { return workflow.Begin(name, unlessZero(parent), isOnce) })
	switch state.Tag() {
	case workflow.StepState_Finished:
		return jobq.StepState{Kind: jobq.StepFinished, Value: state.Finished()}
	case workflow.StepState_Failed:
		return jobq.StepState{Kind: jobq.StepHasFailed, Failure: storedFailure(state.Failed())}
	case workflow.StepState_Backoff:
		return jobq.StepState{Kind: jobq.StepBackoff}
	default:
		return jobq.StepState{Kind: jobq.StepOpen}
	}
}

func (attempt) FinishStep(name string, value []byte) {
	workflow.Finish(name, value)
}

func (attempt) FailStep(name string, failure jobq.StepFailure, retry jobq.Answer, tries uint32) *jobq.StepFailure {
	sent := workflow.Failure{
		Name:    failure.Name,
		Message: hostcall.Text(failure.Message),
		Code:    unlessZero(failure.Code),
		Status:  unlessZero(uint16(failure.Status)),
	}
	final := hostcall.Receive(func() Option[workflow.Failure] {
		return workflow.Fail(name, sent, nextTry(retry), unlessZero(tries))
	})
	if final.IsNone() {
		return nil
	}
	stored := storedFailure(final.Some())
	return &stored
}

func (attempt) StepHistory() []string {
	return hostcall.Receive(workflow.History)
}

func (attempt) ReachSteps(names []string) {
	workflow.Reach(names)
}

func (attempt) IsPatched(id, parent string, isRetired bool) bool {
	if isRetired {
		workflow.RetirePatch(id, unlessZero(parent))
		return true
	}
	return workflow.Patched(id, unlessZero(parent))
}

func (attempt) Abort(message string) {
	workflow.Abort(hostcall.Text(message))
}

func (attempt) Diverge(message string) {
	workflow.Diverge(hostcall.Text(message))
}

func nextTry(answer jobq.Answer) workflow.Retry {
	switch answer.Kind {
	case jobq.KindRetryAfter:
		return workflow.MakeRetryAfter(milliseconds(answer.After))
	case jobq.KindSnooze:
		return workflow.MakeRetrySnooze(milliseconds(answer.After))
	case jobq.KindFatal:
		return workflow.MakeRetryNever()
	default:
		return workflow.MakeRetryBackoff()
	}
}

func storedFailure(failure workflow.Failure) jobq.StepFailure {
	return jobq.StepFailure{
		Name:    failure.Name,
		Message: failure.Message,
		Code:    failure.Code.SomeOr(""),
		Status:  int(failure.Status.SomeOr(0)),
	}
}

func unlessZero[T comparable](value T) Option[T] {
	var zero T
	if value == zero {
		return None[T]()
	}
	return Some(value)
}
