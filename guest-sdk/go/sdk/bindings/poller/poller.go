//go:build wasip1

// Package poller lets goroutines wait for the host without blocking each other.
//
// A guest has one thread, so a blocking call to the host stops every goroutine and timer. Instead, goroutines register
// what they wait for, and a single goroutine polls all of it. It blocks only while nothing else can run, until the next
// timer.
package poller

import (
	"runtime"
	"slices"
	"time"
	_ "unsafe" // for go:linkname

	"plugin.local/jobq/bindings/hostcall"
	clock "plugin.local/jobq/bindings/wasi_clocks_monotonic_clock"
	wasi "plugin.local/jobq/bindings/wasi_io_poll"
)

//go:linkname schedulerState runtime.schedulerState
var schedulerState func() (idle int64, hasIdleWork bool)

// These are accessed only in uninterrupted calls. A goroutine that waited for a mutex would look idle to the poller.
var (
	waiters []*waiter
	// idlers holds a channel for each goroutine in AwaitIdle.
	idlers []chan struct{}
	// stopped is closed when the polling goroutine exits. It is nil while there is none.
	stopped chan struct{}
	// isDraining is true while Drain runs.
	isDraining bool
)

type waiter struct {
	event *Event
	woken chan struct{}
}

// An Event is a condition of the host that goroutines can wait for, such as a stream being readable.
type Event struct {
	// pollable is nil after Close.
	pollable *wasi.Pollable
	// isPassive says that the event may never happen, so that Drain doesn't wait for it.
	isPassive bool
	// IsExpected says that a passive event is likely after all, such as the reply to a message.
	IsExpected bool
}

// NewEvent takes ownership of pollable. Close the event before dropping the resource that pollable belongs to.
func NewEvent(pollable *wasi.Pollable) *Event {
	return &Event{pollable: pollable}
}

// NewPassiveEvent is NewEvent for an event that may never happen, such as a message on an idle connection.
func NewPassiveEvent(pollable *wasi.Pollable) *Event {
	return &Event{pollable: pollable, isPassive: true}
}

// Wait returns true once the event is ready or closed, or false if it receives from cancel first.
func (event *Event) Wait(cancel <-chan struct{}) bool {
	self := &waiter{event, make(chan struct{})}
	hostcall.Uninterrupted(self.register)
	select {
	case <-self.woken:
		return true
	case <-cancel:
		hostcall.Uninterrupted(func() { wake(func(other *waiter) bool { return other == self }) })
		return false
	}
}

// Close wakes the event's waiters and drops its pollable.
func (event *Event) Close() {
	hostcall.Uninterrupted(func() {
		wake(func(waiter *waiter) bool { return waiter.event == event })
		event.pollable.Drop()
		event.pollable = nil
	})
}

// After returns a channel that is closed once delay has passed or cancel is closed. Unlike with time.After, Drain waits
// for it.
func After(delay time.Duration, cancel <-chan struct{}) <-chan struct{} {
	done := make(chan struct{})
	timer := NewEvent(clock.SubscribeDuration(uint64(delay)))
	go func() {
		defer close(done)
		defer timer.Close()
		timer.Wait(cancel)
	}()
	return done
}

// AwaitIdle returns once no other goroutine is runnable. The polling goroutine finds that out, because it is itself
// runnable for as long as another waits for an event.
func AwaitIdle() {
	woken := make(chan struct{})
	hostcall.Uninterrupted(func() {
		idlers = append(idlers, woken)
		startPolling()
	})
	<-woken
}

// Drain returns once no other goroutine is runnable or waiting for an event. Those that wait for a timer, for a passive
// event or for each other remain. Polling has then stopped, until Resume or the next wait.
func Drain() {
	isDraining = true
	defer func() { isDraining = false }()
	for {
		var polling chan struct{}
		var idle int64
		hostcall.Uninterrupted(func() {
			polling = stopped
			idle, _ = schedulerState()
		})
		switch {
		case polling != nil:
			<-polling
		case idle == 0:
			yield()
		default:
			return
		}
	}
}

// ExpectsAny reports whether a goroutine is waiting for an event that IsExpected.
func ExpectsAny() bool {
	return slices.ContainsFunc(waiters, func(waiter *waiter) bool { return waiter.event.IsExpected })
}

// AwaitAny blocks the whole guest until one of the passive events that Drain has left is ready, but at most for limit.
func AwaitAny(limit time.Duration) {
	hostcall.Uninterrupted(func() {
		idle, _ := schedulerState()
		pollEvents(max(0, min(idle, int64(limit))))
	})
	yield()
}

// Resume polls again for the passive events that Drain has left.
func Resume() {
	if len(waiters) > 0 {
		hostcall.Uninterrupted(startPolling)
	}
}

func (self *waiter) register() {
	if self.event.pollable == nil {
		close(self.woken)
		return
	}
	waiters = append(waiters, self)
	startPolling()
}

func startPolling() {
	if stopped == nil {
		stopped = make(chan struct{})
		go func() {
			for yield(); hostcall.Receive(poll); yield() {
			}
		}()
	}
}

// wake wakes and removes the waiters that match.
func wake(matches func(*waiter) bool) {
	waiters = slices.DeleteFunc(waiters, func(waiter *waiter) bool {
		matched := matches(waiter)
		if matched {
			close(waiter.woken)
		}
		return matched
	})
}

// yield lets other goroutines run.
func yield() {
	if _, hasIdleWork := schedulerState(); hasIdleWork {
		// Gosched would leave this goroutine runnable, and the scheduler would never get to that work.
		time.Sleep(time.Millisecond)
	} else {
		runtime.Gosched()
	}
}

// poll wakes the goroutines that can go on. It returns false if there is nothing left to poll for.
func poll() bool {
	if len(idlers) == 0 && (len(waiters) == 0 || isDrained()) {
		close(stopped)
		stopped = nil
		return false
	}
	idle, _ := schedulerState()
	if idle > 0 && len(idlers) > 0 {
		for _, woken := range idlers {
			close(woken)
		}
		idlers = nil
		idle = 0
	}
	if len(waiters) > 0 {
		pollEvents(idle)
	}
	return true
}

// isDrained reports whether Drain is running, and nothing is left but passive events that aren't ready.
func isDrained() bool {
	if !isDraining || slices.ContainsFunc(waiters, func(waiter *waiter) bool { return !waiter.event.isPassive }) {
		return false
	}
	if idle, _ := schedulerState(); idle == 0 {
		return false
	}
	before := len(waiters)
	pollEvents(0)
	return len(waiters) == before
}

// pollEvents wakes the waiters whose events are ready within this many nanoseconds.
func pollEvents(nanoseconds int64) {
	timeout := clock.SubscribeDuration(uint64(nanoseconds))
	defer timeout.Drop()
	pollables := make([]*wasi.Pollable, 0, len(waiters)+1)
	for _, waiter := range waiters {
		pollables = append(pollables, waiter.event.pollable)
	}
	pollables = append(pollables, timeout)
	for _, index := range wasi.Poll(pollables) {
		wake(func(waiter *waiter) bool { return waiter.event.pollable == pollables[index] })
	}
}
