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

func (attempt) FirstStep(waits []jobq.Wait) (jobq.WaitOutcome, *jobq.StepError) {
	list := make([]jobq_handler_steps.Wait, len(waits))
	for i, wait := range waits {
		list[i] = jobq_handler_steps.Wait{Name: wait.Name, Condition: condition(wait)}
	}
	answer := hostcall.Receive(func() Result[jobq_handler_steps.FirstWait, jobq_handler_steps.StepError] {
		return jobq_handler_steps.WaitForFirst(list)
	})
	if answer.IsErr() {
		return jobq.WaitOutcome{}, stepError(answer.Err())
	}
	first := answer.Ok()
	outcome := jobq.WaitOutcome{Index: int(first.Index)}
	switch first.Outcome.Tag() {
	case jobq_handler_steps.WaitOutcome_Signal:
		outcome.Signal = json.RawMessage(first.Outcome.Signal())
	case jobq_handler_steps.WaitOutcome_Jobs:
		outcome.Jobs = finishedJobs(first.Outcome.Jobs())
	}
	return outcome, nil
}

func condition(wait jobq.Wait) jobq_handler_steps.Condition {
	switch wait.Kind {
	case jobq.WaitSignal:
		return jobq_handler_steps.MakeConditionSignal(timeoutMs(wait.Duration))
	case jobq.WaitJobs:
		return jobq_handler_steps.MakeConditionJobs(texts(wait.IDs))
	default:
		return jobq_handler_steps.MakeConditionSleep(milliseconds(wait.Duration))
	}
}

func timeoutMs(timeout time.Duration) Option[uint64] {
	if timeout == 0 {
		return None[uint64]()
	}
	return Some(milliseconds(timeout))
}

func texts(ids []string) []string {
	valid := make([]string, len(ids))
	for i, id := range ids {
		valid[i] = hostcall.Text(id)
	}
	return valid
}

func finishedJobs(finished []jobq_handler_steps.FinishedJob) []jobq.FinishedJob[json.RawMessage] {
	jobs := make([]jobq.FinishedJob[json.RawMessage], len(finished))
	for i, job := range finished {
		jobs[i] = jobq.FinishedJob[json.RawMessage]{
			ID:     job.Id,
			Status: finalStatuses[job.Status],
			Result: rawJSON(job.Result),
			Error:  job.Error.SomeOr(""),
		}
	}
	return jobs
}

func rawJSON(text Option[string]) json.RawMessage {
	if text.IsNone() {
		return nil
	}
	return json.RawMessage(text.Some())
}
