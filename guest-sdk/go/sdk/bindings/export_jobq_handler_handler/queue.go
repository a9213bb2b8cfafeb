//go:build wasip1

package export_jobq_handler_handler

import (
	"encoding/json"
	"errors"
	"strconv"
	"time"

	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	queue "plugin.local/jobq/bindings/jobq_handler_queue"
	. "plugin.local/jobq/bindings/wit/types"
)

func (attempt) EnqueueIn(step string, job jobq.FollowUp) (string, error) {
	options, err := otherOptions(job.Options)
	if err != nil {
		return "", err
	}
	delay := job.Options.In
	if !job.Options.At.IsZero() {
		delay = time.Until(job.Options.At)
	}
	newJob := queue.NewJob{
		JobType:     job.JobType,
		Payload:     string(job.Payload),
		Priority:    None[int32](),
		DelayMs:     unlessZero(milliseconds(delay)),
		MaxAttempts: unlessZero(job.Options.MaxAttempts),
		UniqueKey:   unlessZero(job.Options.Key),
	}
	if job.Options.Priority != nil {
		newJob.Priority = Some(*job.Options.Priority)
	}
	enqueued := hostcall.Receive(func() Result[string, queue.EnqueueError] {
		return queue.EnqueueIn(unlessZero(step), newJob, string(options))
	})
	switch {
	case enqueued.IsOk():
		return enqueued.Ok(), nil
	case enqueued.Err().Tag() == queue.EnqueueError_Denied:
		return "", errors.New(enqueued.Err().Denied())
	default:
		return "", errors.New(enqueued.Err().Invalid())
	}
}

// otherOptions returns the options that queue.NewJob has no field for, as JSON.
func otherOptions(options jobq.JobOptions) ([]byte, error) {
	return json.Marshal(struct {
		Timeout      string            `json:"timeout,omitempty"`
		Replace      bool              `json:"replace,omitempty"`
		MaxWait      string            `json:"max_wait,omitempty"`
		UniqueFor    string            `json:"unique_for,omitempty"`
		Group        string            `json:"group,omitempty"`
		Tags         map[string]string `json:"tags,omitempty"`
		StartWithin  string            `json:"start_within,omitempty"`
		After        []string          `json:"after,omitempty"`
		AfterSettled []string          `json:"after_settled,omitempty"`
		Traceparent  string            `json:"traceparent,omitempty"`
	}{
		Timeout:      durationText(options.Timeout),
		Replace:      options.Replace,
		MaxWait:      durationText(options.MaxWait),
		UniqueFor:    durationText(options.UniqueFor),
		Group:        options.Group,
		Tags:         options.Tags,
		StartWithin:  durationText(options.StartWithin),
		After:        options.After,
		AfterSettled: options.AfterSettled,
		Traceparent:  options.Traceparent,
	})
}

// durationText returns "" for zero.
func durationText(duration time.Duration) string {
	if duration == 0 {
		return ""
	}
	return strconv.FormatInt(duration.Milliseconds(), 10) + "ms"
}
