package export_jobq_handler_handler

import (
	"encoding/json"
	"time"

	"plugin.local/__ident__/bindings/hostcall"
	"plugin.local/__ident__/bindings/jobq_handler_steps"
	. "plugin.local/__ident__/bindings/wit/types"
	"plugin.local/__ident__/jobq"
)

var finalStatuses = [...]jobq.FinalStatus{
	jobq_handler_steps.FinalStatus_Completed: jobq.StatusCompleted,
	jobq_handler_steps.FinalStatus_Dead:      jobq.StatusDead,
	jobq_handler_steps.FinalStatus_Cancelled: jobq.StatusCancelled,
}

func (attempt) SignalStep(name string, timeout time.Duration) (json.RawMessage, *jobq.StepError) {
	timeoutMs := None[uint64]()
	if timeout != 0 {
		timeoutMs = Some(milliseconds(timeout))
	}
	answer := hostcall.Receive(func() Result[Option[string], jobq_handler_steps.StepError] {
		return jobq_handler_steps.WaitForSignal(name, timeoutMs)
	})
	if answer.IsErr() {
		return nil, stepError(answer.Err())
	}
	return rawJSON(answer.Ok()), nil
}

func (attempt) JobsStep(name string, ids []string) ([]jobq.FinishedJob[json.RawMessage], *jobq.StepError) {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = hostcall.Text(id)
	}
	answer := hostcall.Receive(func() Result[[]jobq_handler_steps.FinishedJob, jobq_handler_steps.StepError] {
		return jobq_handler_steps.WaitForJobs(name, texts)
	})
	if answer.IsErr() {
		return nil, stepError(answer.Err())
	}
	jobs := make([]jobq.FinishedJob[json.RawMessage], len(answer.Ok()))
	for i, job := range answer.Ok() {
		jobs[i] = jobq.FinishedJob[json.RawMessage]{
			ID:     job.Id,
			Status: finalStatuses[job.Status],
			Result: rawJSON(job.Result),
			Error:  job.Error.SomeOr(""),
		}
	}
	return jobs, nil
}

func rawJSON(text Option[string]) json.RawMessage {
	if text.IsNone() {
		return nil
	}
	return json.RawMessage(text.Some())
}
