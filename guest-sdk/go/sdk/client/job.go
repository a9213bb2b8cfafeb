package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"
)

// Status is the state of a job.
type Status string

const (
	Pending   Status = "pending"   // It is waiting for its time, a worker, its parents or a signal.
	Running   Status = "running"   // An attempt is in progress.
	Failed    Status = "failed"    // An attempt has failed, and the job will be retried.
	Completed Status = "completed" // It has succeeded.
	Dead      Status = "dead"      // It has failed for good.
	Cancelled Status = "cancelled" // It was cancelled before it finished.
)

// Job is a snapshot of a job.
type Job struct {
	ID     string `json:"id"`
	Type   string `json:"type"`
	Status Status `json:"status"`
	// Payload is JSON text.
	Payload string `json:"payload"`
	// Result is what the handler returned, usually JSON text. It is empty until the job has completed.
	Result string `json:"result"`
	// Error is the error of the latest failed attempt, or empty.
	Error    string `json:"error"`
	Priority int32  `json:"priority"`
	// Attempts is the number of attempts that have ended.
	Attempts uint32 `json:"attempts"`
	// MaxAttempts is zero if the setting of the job's type applies.
	MaxAttempts uint32    `json:"max_attempts"`
	CreatedAt   time.Time `json:"created_at"`
	// ScheduledAt is when the job is or was due.
	ScheduledAt time.Time `json:"scheduled_at"`
	// StartedAt is when the latest attempt started, or zero.
	StartedAt time.Time `json:"started_at"`
	// CompletedAt is when the job finished, whatever its outcome, or zero.
	CompletedAt time.Time         `json:"completed_at"`
	Key         string            `json:"unique_key"`
	Group       string            `json:"group_key"`
	Tags        map[string]string `json:"tags"`
	// Progress is nil unless the latest attempt has reported any.
	Progress *Progress `json:"progress"`
}

// Progress is what a handler has reported about its attempt.
type Progress struct {
	// Percent is 0 to 100.
	Percent int    `json:"percent"`
	Message string `json:"message"`
}

// DecodeResult decodes the result of a completed job into value, as [json.Unmarshal] does.
func (job *Job) DecodeResult(value any) error {
	if job.Status != Completed {
		return &Error{Code: ErrWrongState, Detail: fmt.Sprintf("job %s is %s, so it has no result", job.ID, job.Status)}
	}
	if err := json.Unmarshal([]byte(job.Result), value); err != nil {
		return &Error{Code: ErrBadRequest, Detail: fmt.Sprintf("cannot decode the result of job %s", job.ID), Err: err}
	}
	return nil
}

func (job *Job) isComplete() bool {
	return job.ID != "" && job.Status != ""
}

// Short enough for the default timeouts of proxies.
const longPoll = 30 * time.Second

// Get returns a job, or fails with [ErrNotFound].
func (c *Client) Get(ctx context.Context, id string) (*Job, error) {
	return c.read(ctx, id, 0)
}

// Wait waits until a job has completed, and returns it. If the job is dead or cancelled, the error is a
// [*JobFailedError]. To limit the wait, give ctx a deadline; reaching it doesn't cancel the job.
func (c *Client) Wait(ctx context.Context, id string) (*Job, error) {
	for {
		job, err := c.read(ctx, id, longPoll)
		if ctx.Err() != nil && err != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			return nil, err
		}
		switch job.Status {
		case Completed:
			return job, nil
		case Dead, Cancelled:
			return nil, &JobFailedError{Job: job}
		}
		// A daemon that is stopping responds immediately.
		if err := sleep(ctx, firstPause); err != nil {
			return nil, err
		}
	}
}

// Cancel cancels a job, and asks its handler to stop if it is running. It fails with [ErrWrongState] if the job has
// finished. The request isn't retried, because a second one couldn't tell who cancelled the job.
func (c *Client) Cancel(ctx context.Context, id string) error {
	path, err := pathOf(id)
	if err != nil {
		return err
	}
	cancel := request{path: path + "/cancel", body: []byte("{}"), response: &Job{}}
	if failure := c.send(ctx, cancel, c.timeout); failure != nil {
		return failure
	}
	return nil
}

// read returns a job as soon as it has finished, or else after wait.
func (c *Client) read(ctx context.Context, id string, wait time.Duration) (*Job, error) {
	path, err := pathOf(id)
	if err != nil {
		return nil, err
	}
	var job Job
	if err := c.sendWithRetries(ctx, request{path: path, wait: wait, response: &job}); err != nil {
		return nil, err
	}
	return &job, nil
}

func pathOf(id string) (string, error) {
	if id == "" {
		return "", invalid("the id of the job is empty")
	}
	return "/v1/jobs/" + url.PathEscape(id), nil
}
