package export_jobq_handler_handler

import (
	"time"

	"plugin.local/__ident__/bindings/hostcall"
	"plugin.local/__ident__/bindings/jobq_handler_steps"
	. "plugin.local/__ident__/bindings/wit/types"
	"plugin.local/__ident__/jobq"
)

func (attempt) BeginStep(name string) (jobq.Started, *jobq.StepError) {
	answer := hostcall.Receive(func() Result[jobq_handler_steps.StepState, jobq_handler_steps.StepError] {
		return jobq_handler_steps.Start(name)
	})
	if answer.IsErr() {
		return jobq.Started{}, stepError(answer.Err())
	}
	switch state := answer.Ok(); state.Tag() {
	case jobq_handler_steps.StepState_Finished:
		return jobq.Started{Value: state.Finished()}, nil
	case jobq_handler_steps.StepState_Failed:
		caught := state.Failed()
		failure := jobq.StepFailure{Message: caught.Failure.Message, Details: caught.Failure.Details}
		return jobq.Started{Failure: &jobq.CaughtFailure{StepFailure: failure, CaughtBy: caught.CaughtBy}}, nil
	default:
		return jobq.Started{Interrupted: state.Open()}, nil
	}
}

func (attempt) FinishStep(name string, value []byte, isOrdered bool) *jobq.StepError {
	return end(name, jobq_handler_steps.MakeStepOutcomeFinished(value), isOrdered)
}

func (attempt) FailStep(name string, failure jobq.StepFailure, isOrdered bool) *jobq.StepError {
	valid := jobq_handler_steps.Failure{Message: hostcall.Text(failure.Message), Details: failure.Details}
	return end(name, jobq_handler_steps.MakeStepOutcomeFailed(valid), isOrdered)
}

func end(name string, outcome jobq_handler_steps.StepOutcome, isOrdered bool) *jobq.StepError {
	return stored(hostcall.Receive(func() Result[Unit, jobq_handler_steps.StepError] {
		return jobq_handler_steps.End(name, outcome, isOrdered)
	}))
}

func (attempt) StepHistory() ([]string, *jobq.StepError) {
	answer := hostcall.Receive(jobq_handler_steps.History)
	if answer.IsErr() {
		return nil, stepError(answer.Err())
	}
	return answer.Ok(), nil
}

func (attempt) RetryStep(name string) *jobq.StepError {
	return stored(hostcall.Receive(func() Result[Unit, jobq_handler_steps.StepError] {
		return jobq_handler_steps.Retry(name)
	}))
}

func (attempt) ForgetStep(name string) *jobq.StepError {
	return stored(hostcall.Receive(func() Result[Unit, jobq_handler_steps.StepError] {
		return jobq_handler_steps.Forget(name)
	}))
}

func (attempt) SleepStep(name string, duration time.Duration) {
	jobq_handler_steps.Sleep(name, milliseconds(duration))
}

func stored(answer Result[Unit, jobq_handler_steps.StepError]) *jobq.StepError {
	if answer.IsErr() {
		return stepError(answer.Err())
	}
	return nil
}

func stepError(failure jobq_handler_steps.StepError) *jobq.StepError {
	switch failure.Tag() {
	case jobq_handler_steps.StepError_TooLarge:
		return &jobq.StepError{Kind: jobq.StepTooLarge, Limit: failure.TooLarge()}
	case jobq_handler_steps.StepError_TooMany:
		return &jobq.StepError{Kind: jobq.StepTooMany, Limit: uint64(failure.TooMany())}
	case jobq_handler_steps.StepError_Duplicate:
		return &jobq.StepError{Kind: jobq.StepDuplicate}
	case jobq_handler_steps.StepError_LeaseLost:
		return &jobq.StepError{Kind: jobq.StepLeaseLost}
	default:
		return &jobq.StepError{Kind: jobq.StepInvalid, Why: failure.Invalid()}
	}
}
