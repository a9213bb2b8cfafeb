//go:build wasip1

package export_jobq_handler_handler

import (
	"encoding/json"
	"time"

	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	workflow "plugin.local/jobq/bindings/jobq_handler_workflow"
	"plugin.local/jobq/bindings/poller"
	. "plugin.local/jobq/bindings/wit/types"
)

var finalStatuses = [...]jobq.FinalStatus{
	workflow.FinalStatus_Completed: jobq.StatusCompleted,
	workflow.FinalStatus_Dead:      jobq.StatusDead,
	workflow.FinalStatus_Cancelled: jobq.StatusCancelled,
}

func (attempt) AwaitWaits(waits []jobq.Wait) jobq.WaitOutcome {
	finishWork()
	poller.Resume()
	list := waitList(waits)
	return waitOutcome(hostcall.Receive(func() workflow.FirstWait { return workflow.WaitForFirst(list) }))
}

func (attempt) PollWaits(waits []jobq.Wait) (*jobq.WaitOutcome, time.Duration) {
	list := waitList(waits)
	polled := hostcall.Receive(func() workflow.Polled { return workflow.PollWaits(list) })
	if polled.Tag() == workflow.Polled_Pending {
		return nil, duration(polled.Pending())
	}
	outcome := waitOutcome(polled.Over())
	return &outcome, 0
}

func waitList(waits []jobq.Wait) []workflow.Wait {
	list := make([]workflow.Wait, len(waits))
	for i, wait := range waits {
		list[i] = workflow.Wait{Name: wait.Name, Condition: condition(wait)}
	}
	return list
}

func waitOutcome(first workflow.FirstWait) jobq.WaitOutcome {
	outcome := jobq.WaitOutcome{Index: int(first.Index)}
	switch first.Outcome.Tag() {
	case workflow.WaitOutcome_Signal:
		outcome.Signal = json.RawMessage(first.Outcome.Signal())
	case workflow.WaitOutcome_Jobs:
		outcome.Jobs = finishedJobs(first.Outcome.Jobs())
	}
	return outcome
}

func condition(wait jobq.Wait) workflow.Condition {
	switch wait.Kind {
	case jobq.WaitSignal:
		return workflow.MakeConditionSignal(timeoutMs(wait.Duration))
	case jobq.WaitJobs:
		return workflow.MakeConditionJobs(texts(wait.IDs))
	case jobq.WaitBackoff:
		return workflow.MakeConditionBackoff()
	default:
		return workflow.MakeConditionSleep(milliseconds(wait.Duration))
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

func finishedJobs(finished []workflow.FinishedJob) []jobq.FinishedJob[json.RawMessage] {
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
