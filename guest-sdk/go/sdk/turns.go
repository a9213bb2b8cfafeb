package jobq

import (
	"slices"
	"time"
)

// takeTurn performs the most urgent action, and reports whether there was one. The caller holds the mutex.
func (s *scheduler) takeTurn() bool {
	s.reportNewCalls()
	s.dropOrphans()
	if c := s.calls.first(asking); c != nil {
		c.reply.isPatched = s.host.IsPatched(c.name, c.parent, c.isRetired)
		s.handOver(c)
	} else if c := s.calls.earliestRecorded(); c != nil {
		s.replay(c)
	} else if c := s.calls.firstInnermost(succeeded); c != nil {
		// The next step may block the only thread for a long time, and a crash meanwhile must not repeat this step.
		s.storeValue(c)
	} else if s.isPollDue() {
		s.poll(s.calls.all(waiting))
	} else if c := s.calls.first(due); c != nil {
		s.begin(c)
	} else if c := s.calls.firstInnermost(failed); c != nil {
		// A failure is stored after the other steps have begun. Otherwise `jobq retry` would treat those steps as
		// reactions to the failure.
		s.storeFailure(c)
	} else if c := s.calls.first(stored); c != nil {
		s.handOver(c)
	} else if s.calls.firstInnermost(running) != nil || len(s.calls) == 0 {
		return false
	} else if s.hasEnded {
		// Only steps that wait for the backoff of a step inside them are left.
		s.calls = nil
	} else {
		s.suspend(s.calls.all(waiting))
	}
	return true
}

// isPollDue is false if there is nothing but waits, because suspend then asks the host.
func (s *scheduler) isPollDue() bool {
	waiters := len(s.calls.all(waiting))
	return waiters > 0 && waiters < len(s.calls) && !time.Now().Before(s.nextPoll)
}

// reportNewCalls tells the host what the handler has reached, and looks that up in the history.
func (s *scheduler) reportNewCalls() {
	if s.turns == nil {
		s.turns = map[string]int{}
		for index, name := range s.host.StepHistory() {
			s.turns[name] = index + 1
		}
	}
	var names []string
	for _, c := range s.calls {
		if !c.isReported {
			c.isReported = true
			c.turn = s.earliestTurn(c.names())
			names = append(names, c.names()...)
		}
	}
	if len(names) > 0 {
		s.host.ReachSteps(names)
	}
}

// earliestTurn returns 0 if none of the names is in the history.
func (s *scheduler) earliestTurn(names []string) int {
	earliest := 0
	for _, name := range names {
		if turn, ok := s.turns[name]; ok && (earliest == 0 || turn < earliest) {
			earliest = turn
		}
	}
	return earliest
}

// dropOrphans drops the calls whose handler or enclosing step has returned, so those calls never return. The result of
// a try that has begun is still stored.
func (s *scheduler) dropOrphans() {
	for _, c := range slices.Clone(s.calls) {
		isOrphan := s.hasEnded
		if c.parent != "" {
			isOrphan = !s.calls.isRunning(c.parent)
		}
		if isOrphan && !c.hasOpenTry() {
			s.calls.remove(c)
			if c.parent == "" && c.phase == due && !s.mayHaveRaced {
				s.abandonedCall = c.describe()
			}
		}
	}
}

func (s *scheduler) replay(c *call) {
	c.turn = 0
	if c.kind == stepCall {
		s.begin(c)
	} else {
		s.poll(calls{c})
	}
	if c.phase == stored {
		s.handOver(c)
	}
}

func (s *scheduler) begin(c *call) {
	c.reply.step = s.host.BeginStep(c.name, c.parent, c.options.isOnce)
	switch c.reply.step.Kind {
	case StepOpen:
		s.calls.move(c, running)
		c.replies <- c.reply
	case StepBackoff:
		s.backOff(c)
	default:
		s.calls.move(c, stored)
	}
}

func (s *scheduler) storeValue(c *call) {
	s.host.FinishStep(c.name, c.lastTry.value)
	c.reply.step = StepState{Kind: StepFinished, Value: c.lastTry.value}
	s.calls.move(c, stored)
}

func (s *scheduler) storeFailure(c *call) {
	final := s.host.FailStep(c.name, *c.lastTry.failure, c.lastTry.retry, c.options.tries)
	if final == nil {
		s.backOff(c)
		return
	}
	c.reply.step = StepState{Kind: StepHasFailed, Failure: *final}
	s.calls.move(c, stored)
}

func (s *scheduler) backOff(c *call) {
	c.waits = []Wait{{Name: c.name, Kind: WaitBackoff}}
	s.calls.move(c, waiting)
	s.nextPoll = time.Time{}
}

func (s *scheduler) poll(waiters calls) {
	outcome, delay := s.host.PollWaits(waitsOf(waiters))
	if outcome == nil {
		s.nextPoll = time.Now().Add(delay)
		return
	}
	s.endWait(waiters, *outcome)
}

// suspend ends the attempt, unless a wait is over.
func (s *scheduler) suspend(waiters calls) {
	s.endWait(waiters, s.host.AwaitWaits(waitsOf(waiters)))
}

// endWait gives an outcome to the waiter that it belongs to. The outcome's index counts the waits of all waiters.
func (s *scheduler) endWait(waiters calls, outcome WaitOutcome) {
	for _, c := range waiters {
		if outcome.Index >= len(c.waits) {
			outcome.Index -= len(c.waits)
			continue
		}
		if c.kind == stepCall {
			s.calls.move(c, due)
		} else {
			c.reply.wait = outcome
			s.calls.move(c, stored)
		}
		return
	}
}

func (s *scheduler) handOver(c *call) {
	s.calls.remove(c)
	if c.parent == "" {
		s.isAtRest = false
	}
	if c.parent == "" && c.kind != patchCall {
		hasRival := s.calls.find(func(other *call) bool { return other.kind == stepCall }) != nil
		s.mayHaveRaced = hasRival || c.reply.step.Kind == StepHasFailed
	}
	c.replies <- c.reply
}

func waitsOf(waiters calls) []Wait {
	var waits []Wait
	for _, c := range waiters {
		waits = append(waits, c.waits...)
	}
	return waits
}
