package jobq

import (
	"runtime"
	"strings"
	"time"
)

// lookInterval is the pause between two checks of the goroutines. Its only purpose is to save processor time.
const lookInterval = 50 * time.Microsecond

// fakeGoroutines watches the goroutines of one attempt. Unlike in the sandbox, they run in parallel, and share the
// process with those of the test.
type fakeGoroutines struct {
	// strangers holds the goroutines that existed before the attempt.
	strangers map[string]bool
}

// watchGoroutines watches the caller, and the goroutines that start from now on.
func watchGoroutines() fakeGoroutines {
	return fakeGoroutines{strangers: otherGoroutines()}
}

func (goroutines fakeGoroutines) AwaitIdle() {
	runtime.Gosched()
	for goroutines.isAnyBusy() {
		time.Sleep(lookInterval)
	}
}

func (goroutines fakeGoroutines) isAnyBusy() bool {
	for id, isBusy := range otherGoroutines() {
		if _, isStranger := goroutines.strangers[id]; isBusy && !isStranger {
			return true
		}
	}
	return false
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
	for _, prefix := range []string{"chan ", "select", "sleep", "sync.", "IO wait", "coroutine"} {
		if strings.HasPrefix(state, prefix) {
			return true
		}
	}
	// The goroutine that receives the process's signals is in a system call forever.
	return strings.Contains(state, "os/signal.signal_recv(")
}

func allStacks() string {
	for size := 32 << 10; ; size *= 4 {
		buffer := make([]byte, size)
		if length := runtime.Stack(buffer, true); length < size {
			return string(buffer[:length])
		}
	}
}
