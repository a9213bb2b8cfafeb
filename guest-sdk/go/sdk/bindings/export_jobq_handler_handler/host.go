//go:build wasip1

// Package export_jobq_handler_handler connects the handler to the host. The generated bindings call it.
package export_jobq_handler_handler

import (
	"encoding/json"
	"os"
	"time"

	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	_ "plugin.local/jobq/bindings/hostlog"
	"plugin.local/jobq/bindings/jobq_handler_context"
	"plugin.local/jobq/bindings/jobq_handler_reuse"
	"plugin.local/jobq/bindings/jobq_handler_types"
	"plugin.local/jobq/bindings/poller"
	"plugin.local/jobq/bindings/wasi_cli_environment"
	. "plugin.local/jobq/bindings/wit/types"
)

const traceVariable = "TRACEPARENT"

// pendingMain is the handler's main function, until the first attempt has called it.
var pendingMain func()

// Start is called by the file that the build adds to the handler's package, once everything else is initialised.
func Start(main func(), ignoresStatus bool) {
	jobq.IgnoresStatus = ignoresStatus
	pendingMain = main
	hostcall.SetFrozen(true)
}

// Handle runs one attempt.
func Handle(job jobq_handler_types.Job) Result[string, jobq_handler_types.JobError] {
	// The host has passed the job, and will take the result. hostcall.Receive explains why nothing may run meanwhile.
	hostcall.SetFrozen(false)
	defer hostcall.SetFrozen(true)

	beginAttempt()
	prepareInstance()
	result, err := run(job)
	if err != nil {
		return Err[string](jobError(jobq.AnswerOf(err)))
	}
	return Ok[string, jobq_handler_types.JobError](result)
}

// prepareInstance calls main in a fresh instance, and brings a reused one up to date.
func prepareInstance() {
	if main := pendingMain; main != nil {
		pendingMain = nil
		main()
		return
	}
	renewTrace()
	poller.Resume()
}

// renewTrace gives TRACEPARENT the value that it has in this attempt. Go reads the environment only when it starts.
func renewTrace() {
	for _, variable := range hostcall.Receive(wasi_cli_environment.GetEnvironment) {
		if variable.F0 == traceVariable {
			os.Setenv(traceVariable, variable.F1)
			return
		}
	}
	os.Unsetenv(traceVariable)
}

func run(job jobq_handler_types.Job) (string, error) {
	info := jobq.Job{ID: job.Id, JobType: job.JobType, Attempt: job.Attempt, MaxAttempts: job.MaxAttempts}
	host := &revocable{attempt{}}
	ctx := jobq.NewContext(info, host)
	written, err := jobq.Dispatch(ctx, json.RawMessage(job.Payload))
	if err != nil {
		// The host discards the instance, and its goroutines with it.
		return "", err
	}
	result := hostcall.Text(string(written))
	jobq_handler_context.Returned(result)

	// The goroutines that the handler left behind finish their work, as they would in a server.
	finishWork()
	if err := ctx.CheckAbandoned(); err != nil {
		return "", err
	}
	if !jobq_handler_reuse.IsEnabled() {
		return result, nil
	}

	stopWatching()
	host.revoke()
	ctx.End()
	// Ending the context has woken the goroutines that watch it.
	poller.Drain()
	if ctx.HasOpenCalls() {
		jobq_handler_reuse.Retire(jobq_handler_reuse.Reason_OpenWait)
	}
	return result, nil
}

func jobError(answer jobq.Answer) jobq_handler_types.JobError {
	message := hostcall.Text(answer.Message)
	switch answer.Kind {
	case jobq.KindRetryAfter:
		delayed := jobq_handler_types.DelayedRetry{Message: message, AfterMs: milliseconds(answer.After)}
		return jobq_handler_types.MakeJobErrorRetryAfter(delayed)
	case jobq.KindFatal:
		return jobq_handler_types.MakeJobErrorFatal(message)
	case jobq.KindSnooze:
		return jobq_handler_types.MakeJobErrorSnooze(milliseconds(answer.After))
	default:
		return jobq_handler_types.MakeJobErrorRetry(message)
	}
}

func milliseconds(delay time.Duration) uint64 {
	return uint64(max(0, delay.Milliseconds()))
}
