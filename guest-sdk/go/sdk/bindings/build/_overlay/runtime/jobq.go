package runtime

import _ "unsafe" // for go:linkname

// The bindings allocate with sbrk until the runtime has started.
//
//go:linkname sbrk

// The SDK needs the next functions because Go has no public way to hold off the scheduler and the collector, to
// wait for WASI 0.2 events, or to tell goroutines apart. They can go when Go supports components natively.

// uninterrupted calls a function during which no other goroutine runs and no garbage is collected.
//
//go:linkname uninterrupted
var uninterrupted = func(f func()) {
	mp := acquirem()
	f()
	releasem(mp)
	// The allocations of f couldn't start a collection.
	if trigger := (gcTrigger{kind: gcTriggerHeap}); trigger.test() {
		gcStart(trigger)
	}
}

// setFrozen starts or ends a period in which no other goroutine runs and no garbage is collected.
//
//go:linkname setFrozen
var setFrozen = func(isFrozen bool) {
	if isFrozen {
		acquirem()
	} else {
		releasem(getg().m)
	}
}

// ownStacks returns a stack for each blocked goroutine of the running attempt, in the format of Callers. Its last entry
// is the go statement.
//
//go:linkname ownStacks
var ownStacks = func() (stacks [][]uintptr) {
	mp := acquirem()
	defer releasem(mp)
	for _, gp := range allgs {
		if isBlockedInAttempt(gp) {
			stack := make([]uintptr, 128)
			stacks = append(stacks, append(stack[:gcallers(gp, 0, stack)], gp.gopc))
		}
	}
	return stacks
}

// runningAttempt identifies the goroutines and timers of the running attempt.
var runningAttempt struct {
	number  uintptr
	handler *g
	// firstGoid is the lowest id of a goroutine that was started during the attempt.
	firstGoid uint64
}

// beginAttempt must be called by the goroutine that runs the handler.
//
//go:linkname beginAttempt
var beginAttempt = func() {
	runningAttempt.number++
	runningAttempt.handler = getg()
	runningAttempt.firstGoid = getg().m.p.ptr().goidcache
}

// isBlockedInAttempt leaves out os/signal, which sleeps in a loop.
func isBlockedInAttempt(gp *g) bool {
	return gp.goid >= runningAttempt.firstGoid && readgstatus(gp) == _Gwaiting && !isSystemGoroutine(gp, false) &&
		funcname(findfunc(gp.startpc)) != "os/signal.loop"
}

// nextOwnTimer returns the nanoseconds until the next one-shot timer of the running attempt is due. That is a timer that
// one of its goroutines has passed a function to, or is waiting for.
//
//go:linkname nextOwnTimer
var nextOwnTimer = func() int64 {
	mp := acquirem()
	defer releasem(mp)
	next := int64(maxWhen)
	consider := func(t *timer) {
		if t != nil && t.period == 0 && t.when > 0 {
			next = min(next, t.when)
		}
	}
	for _, entry := range mp.p.ptr().timers.heap {
		if t := entry.timer; !t.isChan && t.seq == runningAttempt.number {
			consider(t)
		}
	}
	for _, gp := range allgs {
		if isBlockedInAttempt(gp) {
			consider(gp.timer)
			for waiting := gp.waiting; waiting != nil; waiting = waiting.waitlink {
				if channel := waiting.c.get(); channel != nil {
					consider(channel.timer)
				}
			}
		}
	}
	return max(0, next-nanotime())
}

// newTimer and resetTimer note which attempt has set a timer of time.AfterFunc, in a field that it doesn't use.
func newTimer(when, period int64, f func(arg any, seq uintptr, delay int64), arg any, c *hchan) *timeTimer {
	t := originalNewTimer(when, period, f, arg, c)
	markTimer(t)
	return t
}

func resetTimer(t *timeTimer, when, period int64) bool {
	markTimer(t)
	return originalResetTimer(t, when, period)
}

func markTimer(t *timeTimer) {
	if gp := getg(); !t.isChan && (gp == runningAttempt.handler || gp.goid >= runningAttempt.firstGoid) {
		t.seq = runningAttempt.number
	}
}

// schedulerState returns the nanoseconds until another goroutine can run. hasIdleWork says that the scheduler has work
// that it does only while no goroutine is runnable: finishing a collection, or polling the files that goroutines wait
// for.
//
//go:linkname schedulerState
var schedulerState = func() (idle int64, hasIdleWork bool) {
	hasIdleWork = gcphase != _GCoff || netpollAnyWaiters()
	if hasIdleWork || !runqempty(getg().m.p.ptr()) || !sched.runq.empty() {
		return 0, hasIdleWork
	}
	return max(0, timeSleepUntil()-nanotime()), false
}

// notetsleepg sleeps where the original spins. os/signal waits here forever, which would use a whole core. This can go
// when the original parks the goroutine.
func notetsleepg(n *note, ns int64) bool {
	if ns >= 0 {
		return originalNotetsleepg(n, ns)
	}
	for n.key == 0 {
		timeSleep(100e6)
	}
	return true
}

// goenvs also sets os.Args[0]. A handler has no arguments, but libraries read the program's name while they are
// initialised, and would panic. This can go if the host ever passes a name to handlers.
func goenvs() {
	originalGoenvs()
	if len(argslice) == 0 {
		argslice = []string{"handler"}
	}
}
