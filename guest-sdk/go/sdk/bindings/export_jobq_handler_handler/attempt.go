package export_jobq_handler_handler

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	host "plugin.local/__ident__/bindings/jobq_handler_context"
	"plugin.local/__ident__/bindings/jobq_handler_queue"
	. "plugin.local/__ident__/bindings/wit/types"
	"plugin.local/__ident__/jobq"
)

// attempt is the host of the running attempt. The linker leaves out what the handler doesn't call.
type attempt struct{}

func (attempt) Now() time.Time                   { return time.Now() }
func (attempt) Remaining() time.Duration         { return duration(host.RemainingMs()) }
func (attempt) IsCancelled() bool                { return host.IsCancelled() }
func (attempt) Progress(percent uint8, m string) { host.Progress(percent, m) }
func (attempt) EnqueuedAt() time.Time            { return instant(host.EnqueuedAtMs()) }
func (attempt) ScheduledAt() time.Time           { return instant(host.ScheduledAtMs()) }
func (attempt) StartedAt() time.Time             { return instant(host.StartedAtMs()) }
func (attempt) Timeout() time.Duration           { return duration(host.TimeoutMs()) }
func (attempt) MemoryLimit() uint64              { return host.MemoryLimit() }

func (attempt) FuelLimit() (uint64, bool) {
	limit := host.FuelLimit()
	return limit.SomeOr(math.MaxUint64), limit.IsSome()
}

func (attempt) Enqueue(job jobq.FollowUp) (string, error) {
	payload, err := json.Marshal(job.Payload)
	if err != nil {
		return "", fmt.Errorf("failed to write the payload as JSON: %w", err)
	}
	options := []byte("{}")
	if job.Options != nil {
		if options, err = json.Marshal(job.Options); err != nil {
			return "", fmt.Errorf("failed to write the options as JSON: %w", err)
		}
	}
	request := jobq_handler_queue.NewJob{
		JobType:     job.JobType,
		Payload:     string(payload),
		Priority:    None[int32](),
		DelayMs:     some(milliseconds(job.Delay)),
		MaxAttempts: some(job.MaxAttempts),
		UniqueKey:   some(job.UniqueKey),
	}
	if job.Priority != nil {
		request.Priority = Some(*job.Priority)
	}
	answer := receive(func() Result[string, jobq_handler_queue.EnqueueError] {
		return jobq_handler_queue.EnqueueWith(request, string(options))
	})
	if answer.IsOk() {
		return answer.Ok(), nil
	}
	refused := answer.Err()
	if refused.Tag() == jobq_handler_queue.EnqueueError_Denied {
		return "", errors.New(refused.Denied())
	}
	return "", errors.New(refused.Invalid())
}

// some returns None for the zero value.
func some[T comparable](value T) Option[T] {
	var zero T
	if value == zero {
		return None[T]()
	}
	return Some(value)
}

func duration(milliseconds uint64) time.Duration {
	return time.Duration(min(milliseconds, 1<<40)) * time.Millisecond
}

func instant(milliseconds uint64) time.Time {
	return time.UnixMilli(int64(min(milliseconds, math.MaxInt64)))
}
