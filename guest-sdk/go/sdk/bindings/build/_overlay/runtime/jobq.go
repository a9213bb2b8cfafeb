package runtime

import _ "unsafe" // for go:linkname

// The bindings allocate with sbrk until the runtime has started.
//
//go:linkname sbrk

// The SDK needs the next four functions because Go has no public way to hold off the scheduler and the collector, to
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

// labelledStacks returns a stack for each blocked goroutine that has profiler labels, in the format of Callers. Its
// last entry is the go statement.
//
//go:linkname labelledStacks
var labelledStacks = func() (stacks [][]uintptr) {
	mp := acquirem()
	defer releasem(mp)
	for _, gp := range allgs {
		if gp.labels != nil && readgstatus(gp) == _Gwaiting {
			stack := make([]uintptr, 128)
			stacks = append(stacks, append(stack[:gcallers(gp, 0, stack)], gp.gopc))
		}
	}
	return stacks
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
