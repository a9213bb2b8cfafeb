//go:build wasip1

package export_jobq_handler_handler

import (
	"runtime"
	"strings"
	"time"
	_ "unsafe" // for go:linkname

	"plugin.local/jobq/bindings/poller"
)

// maxGrace is how long an attempt that could end waits for timers and sockets, with which libraries send their batches.
// Such a timer looks like that of an idle pool, so only those that are due soon count.
const maxGrace = 2 * time.Second

// sdkPath is the import path of the SDK, which is a directory in the root of the handler's module.
const sdkPath = "plugin.local/jobq"

//go:linkname beginAttempt runtime.beginAttempt
var beginAttempt func()

//go:linkname nextOwnTimer runtime.nextOwnTimer
var nextOwnTimer func() (nanoseconds int64)

//go:linkname ownStacks runtime.ownStacks
var ownStacks func() [][]uintptr

// finishWork lets the attempt's goroutines run until they end or block. During the grace period, it also waits for
// their one-shot timers, and for the replies that the module's own code is reading.
func finishWork() {
	poller.Drain()
	end := time.Now().Add(min(maxGrace, attempt{}.Remaining()/2))
	for {
		delay := time.Duration(nextOwnTimer())
		left := time.Until(end)
		if delay > left && (left <= 0 || !poller.ExpectsAny() || !isReadingSocket()) {
			return
		}
		poller.AwaitAny(min(delay, left))
		poller.Drain()
	}
}

// isReadingSocket ignores a library's own goroutines, which read idle connections for ever.
func isReadingSocket() bool {
	module := strings.TrimSuffix(sdkPath, "/jobq")
	for _, stack := range ownStacks() {
		var isWaiting, hasOwnCode bool
		frames := runtime.CallersFrames(stack)
		for hasMore := true; hasMore; {
			var frame runtime.Frame
			frame, hasMore = frames.Next()
			isWaiting = isWaiting || isIn(frame.Function, sdkPath+"/bindings/sockets")
			hasOwnCode = hasOwnCode || isIn(frame.Function, "main") || isIn(frame.Function, module) && !isIn(frame.Function, sdkPath)
		}
		if isWaiting && hasOwnCode {
			return true
		}
	}
	return false
}

// isIn reports whether a function belongs to the package with this import path, or to one below it.
func isIn(function, path string) bool {
	return strings.HasPrefix(function, path+".") || strings.HasPrefix(function, path+"/")
}
