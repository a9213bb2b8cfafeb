package jobq

import (
	"runtime"
	"strings"
	"time"
)

// maxYield keeps a goroutine that never blocks from stopping the others.
const maxYield = 100 * time.Millisecond

// fakeGoroutines watches the goroutines of one attempt. Unlike in the sandbox, they run in parallel, and share the
// process with those of the test.
type fakeGoroutines struct {
	// strangers holds the goroutines that existed before the attempt.
	strangers map[string]bool
}

// watchGoroutines must be called on the goroutine that runs the handler.
func watchGoroutines() fakeGoroutines {
	return fakeGoroutines{strangers: otherGoroutines()}
}

func (goroutines fakeGoroutines) Goroutines() int {
	others, _ := goroutines.count()
	return others + 1
}

func (goroutines fakeGoroutines) Yield() {
	deadline := time.Now().Add(maxYield)
	for time.Now().Before(deadline) {
		runtime.Gosched()
		if _, busy := goroutines.count(); busy == 0 {
			return
		}
		time.Sleep(50 * time.Microsecond)
	}
}

// count returns how many other goroutines the attempt has, and how many of those aren't blocked.
func (goroutines fakeGoroutines) count() (others, busy int) {
	for id, isBusy := range otherGoroutines() {
		if _, isStranger := goroutines.strangers[id]; isStranger {
			continue
		}
		others++
		if isBusy {
			busy++
		}
	}
	return others, busy
}

// otherGoroutines returns the ids of all goroutines but the caller, and whether each is busy.
func otherGoroutines() map[string]bool {
	others := map[string]bool{}
	// Each trace starts like "goroutine 7 [chan receive]:", and the first is the caller's.
	for _, trace := range strings.Split(allStacks(), "\n\ngoroutine ")[1:] {
		id, _, _ := strings.Cut(trace, " ")
		_, state, _ := strings.Cut(trace, "[")
		others[id] = !isBlocked(state)
	}
	return others
}

// isBlocked is false for a goroutine that waits only for the runtime, such as for the garbage collector.
func isBlocked(state string) bool {
	for _, prefix := range []string{"chan ", "select", "sleep", "sync.", "IO wait"} {
		if strings.HasPrefix(state, prefix) {
			return true
		}
	}
	return false
}

func allStacks() string {
	for size := 32 << 10; ; size *= 4 {
		buffer := make([]byte, size)
		if length := runtime.Stack(buffer, true); length < size {
			return string(buffer[:length])
		}
	}
}
