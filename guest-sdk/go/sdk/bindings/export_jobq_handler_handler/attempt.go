//go:build wasip1

package export_jobq_handler_handler

import (
	"math"
	"sync"
	"time"

	"plugin.local/jobq/bindings/hostcall"
	host "plugin.local/jobq/bindings/jobq_handler_context"
	"plugin.local/jobq/bindings/jobq_handler_log"
	"plugin.local/jobq/bindings/poller"
)

// cancellationInterval is how often the host is asked whether the job was cancelled, once the handler watches its
// context.
const cancellationInterval = 100 * time.Millisecond

// attempt is the host of the running attempt. The linker leaves out what the handler doesn't call.
type attempt struct{}

func (attempt) Now() time.Time                   { return time.Now() }
func (attempt) Remaining() time.Duration         { return duration(host.RemainingMs()) }
func (attempt) IsCancelled() bool                { return host.IsCancelled() }
func (attempt) Progress(percent uint8, m string) { host.Progress(percent, hostcall.Text(m)) }
func (attempt) EnqueuedAt() time.Time            { return instant(host.EnqueuedAtMs()) }
func (attempt) ScheduledAt() time.Time           { return instant(host.ScheduledAtMs()) }
func (attempt) StartedAt() time.Time             { return instant(host.StartedAtMs()) }
func (attempt) Timeout() time.Duration           { return duration(host.TimeoutMs()) }
func (attempt) MemoryLimit() uint64              { return host.MemoryLimit() }

func (attempt) FuelLimit() (uint64, bool) {
	limit := host.FuelLimit()
	return limit.SomeOr(math.MaxUint64), limit.IsSome()
}

func (attempt) AwaitIdle() { poller.AwaitIdle() }

func (attempt) Warn(message string) {
	jobq_handler_log.Write(jobq_handler_log.Level_Warn, hostcall.Text(message))
}

func (attempt) WithholdResult(reason string) { host.WithholdResult(hostcall.Text(reason)) }

// stopWatching ends the checks of OnCancel.
var stopWatching = func() {}

// OnCancel polls, because the host can't notify a guest. It uses a ticker, for which no attempt waits.
func (attempt) OnCancel(cancel func()) {
	if host.IsCancelled() {
		cancel()
		return
	}
	stopped := make(chan struct{})
	stopWatching = sync.OnceFunc(func() { close(stopped) })
	go func() {
		for ticks := time.Tick(cancellationInterval); !host.IsCancelled(); {
			select {
			case <-ticks:
			case <-stopped:
				return
			}
		}
		cancel()
	}()
}

func duration(milliseconds uint64) time.Duration {
	return time.Duration(min(milliseconds, 1<<40)) * time.Millisecond
}

func instant(milliseconds uint64) time.Time {
	return time.UnixMilli(int64(min(milliseconds, math.MaxInt64)))
}
