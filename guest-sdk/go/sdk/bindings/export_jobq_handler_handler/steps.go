package export_jobq_handler_handler

import (
	"time"

	"plugin.local/__ident__/bindings/hostcall"
	"plugin.local/__ident__/bindings/jobq_handler_steps"
	. "plugin.local/__ident__/bindings/wit/types"
	"plugin.local/__ident__/jobq"
)

func (attempt) BeginStep(name string) (jobq.Started, *jobq.StepError) {
	answer := hostcall.Receive(func() Result[jobq_handler_steps.Started, jobq_handler_steps.StepError] {
		return jobq_handler_steps.Begin(name)
	})
	if answer.IsErr() {
		return jobq.Started{}, stepError(answer.Err())
	}
	started := answer.Ok()
	return jobq.Started{Value: started.Value.SomeOr(nil), Interrupted: started.Interrupted}, nil
}

func (attempt) FinishStep(name string, value []byte) *jobq.StepError {
	return stored(hostcall.Receive(func() Result[Unit, jobq_handler_steps.StepError] {
		return jobq_handler_steps.Finish(name, value)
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
