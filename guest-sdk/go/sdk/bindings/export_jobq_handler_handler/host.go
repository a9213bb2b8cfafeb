// Package export_jobq_handler_handler connects the handler to the host. The bindings call it.
package export_jobq_handler_handler

import (
	"encoding/json"
	"runtime/debug"
	"time"

	"plugin.local/__ident__/bindings/jobq_handler_types"
	"plugin.local/__ident__/bindings/wit/runtime"
	. "plugin.local/__ident__/bindings/wit/types"
	"plugin.local/__ident__/handler"
	"plugin.local/__ident__/jobq"
)

// Go's garbage collector asks the host for the time when a collection ends. A guest can't call the host while the host is
// passing it a value ("cannot leave component instance"). So garbage is collected only while the handler runs, and not
// during a call that returns memory (see receive).
func init() {
	debug.SetGCPercent(-1)
}

// Handle runs one attempt.
func Handle(job jobq_handler_types.Job) Result[string, jobq_handler_types.JobError] {
	debug.SetGCPercent(100)
	defer debug.SetGCPercent(-1)

	result, err := run(job)
	if err == nil {
		return Ok[string, jobq_handler_types.JobError](result)
	}
	answer := jobq.AnswerOf(err)
	switch answer.Kind {
	case jobq.KindRetryAfter:
		delayed := jobq_handler_types.DelayedRetry{Message: answer.Message, AfterMs: milliseconds(answer.After)}
		return Err[string](jobq_handler_types.MakeJobErrorRetryAfter(delayed))
	case jobq.KindFatal:
		return Err[string](jobq_handler_types.MakeJobErrorFatal(answer.Message))
	case jobq.KindSnooze:
		return Err[string](jobq_handler_types.MakeJobErrorSnooze(milliseconds(answer.After)))
	default:
		return Err[string](jobq_handler_types.MakeJobErrorRetry(answer.Message))
	}
}

func run(job jobq_handler_types.Job) (string, error) {
	var payload handler.Payload
	if err := json.Unmarshal([]byte(job.Payload), &payload); err != nil {
		return "", jobq.Fatal("bad payload: %v", err)
	}
	info := jobq.Job{ID: job.Id, JobType: job.JobType, Attempt: job.Attempt, MaxAttempts: job.MaxAttempts}
	result, err := handler.Handle(jobq.NewContext(info, attempt{}), payload)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(result)
	if err != nil {
		return "", jobq.Fatal("failed to write the result as JSON: %v", err)
	}
	return string(text), nil
}

// receive makes a call for which the host allocates memory. The host's allocations are pinned until the next one; what is
// returned keeps them alive.
func receive[T any](call func() T) T {
	debug.SetGCPercent(-1)
	value := call()
	runtime.Unpin()
	debug.SetGCPercent(100)
	return value
}

func milliseconds(delay time.Duration) uint64 {
	return uint64(max(0, delay.Milliseconds()))
}
