// Package export_jobq_handler_handler connects the handler to the host. The bindings call it.
package export_jobq_handler_handler

import (
	"encoding/json"
	"runtime"
	"runtime/debug"
	"strconv"
	"time"
	_ "time/tzdata" // Under WASI, Go finds the sandbox's time zones only through ZONEINFO, which handlers don't get.

	"plugin.local/__ident__/bindings/hostcall"
	_ "plugin.local/__ident__/bindings/hostlog"
	"plugin.local/__ident__/bindings/jobq_handler_context"
	"plugin.local/__ident__/bindings/jobq_handler_types"
	"plugin.local/__ident__/bindings/poller"
	. "plugin.local/__ident__/bindings/wit/types"
	"plugin.local/__ident__/handler"
	"plugin.local/__ident__/jobq"
)

// The collector is off while the host passes the job and takes the result; hostcall.Receive explains why. gcPercent is
// the setting in between, which GOGC or the handler's init functions may have changed.
var gcPercent = debug.SetGCPercent(-1)

// Handle runs one attempt.
func Handle(job jobq_handler_types.Job) Result[string, jobq_handler_types.JobError] {
	debug.SetGCPercent(gcPercent)
	defer debug.SetGCPercent(-1)

	result, err := run(job)
	if err == nil {
		return Ok[string, jobq_handler_types.JobError](hostcall.Text(result))
	}
	answer := jobq.AnswerOf(err)
	answer.Message = hostcall.Text(answer.Message)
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
	goroutines := runtime.NumGoroutine()
	ctx := jobq.NewContext(info, attempt{})
	result, err := handler.Handle(ctx, payload)
	ctx.Settle()
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(result)
	if err != nil {
		return "", jobq.Fatal("failed to write the result as JSON: %v", err)
	}
	jobq_handler_context.Returned(hostcall.Text(string(text)))
	finishGoroutines(goroutines)
	return string(text), nil
}

// finishGoroutines lets the goroutines that the handler left behind finish their work, as they would in a server. Those
// that wait for a timer, a channel or a step may never end, so they are only reported.
func finishGoroutines(before int) {
	poller.Drain()
	if left := runtime.NumGoroutine() - before; left > 0 {
		attempt{}.Warn("the handler returned while " + strconv.Itoa(left) +
			" of its goroutines waited for a timer, a channel or a step; " +
			"they end with the attempt, so wait for any that have work left")
	}
}

func milliseconds(delay time.Duration) uint64 {
	return uint64(max(0, delay.Milliseconds()))
}
