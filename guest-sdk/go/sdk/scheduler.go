package jobq

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// scheduler makes the host's calls for the steps and waits of all goroutines. This file has its life cycle; turns.go
// decides what happens next.
//
// The scheduler acts only while every goroutine is blocked, and hands over one outcome at a time. The steps that the
// handler has reached then depend only on the outcomes so far, so a replay that gets those outcomes in the same order
// reaches the same steps.
type scheduler struct {
	host Host
	// changed has a value if a goroutine has changed something since dispatch last looked.
	changed chan struct{}
	// abandoned is closed when a Fake has ended the attempt. The real host simply stops the goroutines.
	abandoned chan struct{}
	// blocked counts the goroutines that are waiting for a reply.
	blocked atomic.Int32

	mutex sync.Mutex
	calls calls
	// dispatched is closed when dispatch exits. It is nil while dispatch isn't running.
	dispatched chan struct{}
	// turns maps the names in the history to their positions, starting at 1. It is nil until the first call.
	turns map[string]int
	// nextPoll is when to ask the host about the waits again.
	nextPoll time.Time
	// isAtRest says that the handler has finished reacting to its last outcome.
	isAtRest bool
	// hasEnded says that the handler has returned.
	hasEnded bool
	// mayHaveRaced says that the handler's latest outcome may have decided a race against a step, or ended an errgroup.
	mayHaveRaced bool
	// abandonedCall describes a step that the handler's end has dropped, although it can't have lost a race.
	abandonedCall string
}

func newScheduler(host Host) *scheduler {
	return &scheduler{host: host, changed: make(chan struct{}, 1), abandoned: make(chan struct{})}
}

// submit adds a call, and returns the first reply to it.
func (s *scheduler) submit(c *call) reply {
	c.replies = make(chan reply, 1)
	s.change(func() {
		if c.parent == "" {
			s.checkCause(c)
			s.isAtRest = false
		}
		if c.phase == waiting {
			s.nextPoll = time.Time{}
		}
		s.calls = append(s.calls, c)
		if s.dispatched == nil {
			s.dispatched = make(chan struct{})
			go s.dispatch()
		}
	})
	return s.await(c)
}

// checkCause refuses a call if something other than an outcome led to it while another call is pending. A replay would
// reach such a call at a different time.
func (s *scheduler) checkCause(c *call) {
	pending := s.calls.firstInside("")
	if s.isAtRest && pending != nil && !s.hasEnded {
		s.host.Abort(fmt.Sprintf("a goroutine reached %s after a timer, I/O or a running step had resumed it, while %s was "+
			"pending; steps and waits race only with each other, so move what it waited for into a step",
			c.describe(), pending.describe()))
	}
}

// endTry reports the result of a try. The reply is the step's outcome, or its next try.
func (s *scheduler) endTry(c *call, ended try) reply {
	s.change(func() {
		c.lastTry = ended
		if ended.failure == nil {
			s.calls.move(c, succeeded)
		} else {
			s.calls.move(c, failed)
		}
	})
	return s.await(c)
}

// forsake stops waiting for a step whose goroutine has exited.
func (s *scheduler) forsake(c *call) {
	s.change(func() { s.calls.remove(c) })
}

// end reports that the handler has returned, and waits until the running steps have ended too.
func (s *scheduler) end() {
	var dispatched chan struct{}
	s.change(func() {
		s.hasEnded = true
		dispatched = s.dispatched
	})
	if dispatched != nil {
		select {
		case <-dispatched:
		case <-s.abandoned:
		}
	}
}

func (s *scheduler) change(apply func()) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	apply()
	s.wake()
}

func (s *scheduler) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

func (s *scheduler) await(c *call) reply {
	s.blocked.Add(1)
	defer s.blocked.Add(-1)
	var received reply
	select {
	case received = <-c.replies:
	case <-s.abandoned:
		runtime.Goexit()
	}
	return received
}

// dispatch takes turns until no call is pending.
func (s *scheduler) dispatch() {
	var pollTimer <-chan time.Time
	for isPending := true; isPending; {
		select {
		case <-s.changed:
		case <-pollTimer:
		case <-s.abandoned:
			return
		}
		s.host.AwaitIdle()
		pollTimer, isPending = s.whenIdle()
	}
}

// whenIdle takes a turn. It returns a timer for the next poll, if one is needed, and whether calls are pending.
func (s *scheduler) whenIdle() (pollTimer <-chan time.Time, isPending bool) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	// The goroutine that made the change may have started others since they were all blocked.
	if len(s.changed) > 0 {
		return nil, true
	}
	s.isAtRest = true
	if s.takeTurn() {
		s.wake()
	}
	if len(s.calls) == 0 {
		close(s.dispatched)
		s.dispatched = nil
		return nil, false
	}
	if s.calls.first(waiting) != nil {
		pollTimer = time.After(time.Until(s.nextPoll))
	}
	return pollTimer, true
}
