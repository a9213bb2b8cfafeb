// The handler of the job type `__name__`: it doubles a number.
package main

import (
	"log/slog"
	"time"

	"plugin.local/jobq"
)

// The largest accepted number.
const maxN = 1_000_000

// Payload is the payload of a job, parsed from JSON.
type Payload struct {
	N *int64 `json:"n"`
	// The state of a simulated external service: "up", "down", "busy" or "closed".
	Service string `json:"service"`
}

// Result is the result of a job, written as JSON.
type Result struct {
	Doubled int64 `json:"doubled"`
}

// main runs once per instance. To serve several job types, call jobq.HandleType for each.
func main() {
	jobq.Handle(handle)
}

// handle runs one attempt.
func handle(ctx *jobq.Context, payload Payload) (Result, error) {
	// A retry wouldn't help, so fail the job permanently. An unparsable payload is also fatal.
	if payload.N == nil {
		return Result{}, jobq.Fatal("bad payload: `n` is missing")
	}
	n := *payload.N
	if n < 0 || n > maxN {
		return Result{}, jobq.Fatal("`n` is %d, which is not in 0 to %d", n, maxN)
	}

	slog.Info("doubling", "n", n, "attempt", ctx.Job().Attempt)

	switch payload.Service {
	case "down":
		// Fail the attempt and retry after the job type's backoff. Any other error does the same.
		return Result{}, jobq.Retry("the service is down")
	case "busy":
		// Fail the attempt and retry after this delay.
		return Result{}, jobq.RetryAfter(30*time.Second, "the service is busy")
	case "closed":
		// Run again after this delay, without counting the attempt.
		return Result{}, jobq.Snooze(time.Minute)
	}
	return Result{Doubled: n * 2}, nil
}
