//go:build wasip1

package export_jobq_handler_handler

import (
	"time"

	"plugin.local/jobq"
)

// revocable is the host of one Context. The host's functions always refer to the running attempt, so a Context must
// lose them before its instance serves another.
type revocable struct {
	jobq.Host
}

func (host *revocable) revoke() { host.Host = ended{} }

// ended is the host of an attempt that is over. It never calls jobq.
type ended struct{}

func (ended) Now() time.Time            { return time.Now() }
func (ended) Remaining() time.Duration  { return 0 }
func (ended) IsCancelled() bool         { return true }
func (ended) OnCancel(cancel func())    { cancel() }
func (ended) Progress(uint8, string)    {}
func (ended) EnqueuedAt() time.Time     { return time.Time{} }
func (ended) ScheduledAt() time.Time    { return time.Time{} }
func (ended) StartedAt() time.Time      { return time.Time{} }
func (ended) Timeout() time.Duration    { return 0 }
func (ended) MemoryLimit() uint64       { return 0 }
func (ended) FuelLimit() (uint64, bool) { return 0, false }
func (ended) AwaitIdle()                {}
func (ended) Warn(string)               {}
func (ended) WithholdResult(string)     {}

func (ended) EnqueueIn(string, jobq.FollowUp) (string, error) { return "", jobq.ErrAttemptEnded }

func (ended) RoundTrip(jobq.Request) (jobq.Response, *jobq.HTTPError) {
	cause := jobq.ErrAttemptEnded
	return jobq.Response{}, &jobq.HTTPError{Kind: jobq.HTTPBroken, Message: cause.Error(), Err: cause}
}

// The Context refuses steps and waits before they get here. These methods have no way to return an error.

func (ended) BeginStep(string, string, bool) jobq.StepState { panic(jobq.ErrAttemptEnded) }
func (ended) FinishStep(string, []byte)                     { panic(jobq.ErrAttemptEnded) }
func (ended) StepHistory() []string                         { panic(jobq.ErrAttemptEnded) }
func (ended) ReachSteps([]string)                           { panic(jobq.ErrAttemptEnded) }
func (ended) IsPatched(string, string, bool) bool           { panic(jobq.ErrAttemptEnded) }
func (ended) Abort(string)                                  { panic(jobq.ErrAttemptEnded) }
func (ended) Diverge(string)                                { panic(jobq.ErrAttemptEnded) }
func (ended) AwaitWaits([]jobq.Wait) jobq.WaitOutcome       { panic(jobq.ErrAttemptEnded) }

func (ended) PollWaits([]jobq.Wait) (*jobq.WaitOutcome, time.Duration) { panic(jobq.ErrAttemptEnded) }

func (ended) FailStep(string, jobq.StepFailure, jobq.Answer, uint32) *jobq.StepFailure {
	panic(jobq.ErrAttemptEnded)
}
