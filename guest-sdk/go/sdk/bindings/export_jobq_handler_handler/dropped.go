//go:build wasip1

package export_jobq_handler_handler

import (
	"runtime"
	"strconv"
	"strings"
	_ "unsafe" // for go:linkname
)

// sdkPath is the import path of the SDK, which is a directory in the root of the handler's module.
const sdkPath = "plugin.local/jobq"

// labelledStacks covers the goroutines that attempts have started, directly or not, because they inherit labels.
//
//go:linkname labelledStacks runtime.labelledStacks
var labelledStacks func() [][]uintptr

// warnOfDroppedGoroutines reports the blocked goroutines that end with the instance, if they run the module's own code.
// Those that belong to a library, such as the janitor of a connection pool, aren't the handler's to wait for.
func warnOfDroppedGoroutines() {
	dropped := 0
	for _, stack := range labelledStacks() {
		if hasOwnCode(stack) {
			dropped++
		}
	}
	if dropped > 0 {
		attempt{}.Warn("the handler returned while " + strconv.Itoa(dropped) +
			" of its goroutines waited for a timer, a channel, a socket or a step; " +
			"they end with the attempt, so wait for any that have work left")
	}
}

func hasOwnCode(stack []uintptr) bool {
	module := strings.TrimSuffix(sdkPath, "/jobq")
	frames := runtime.CallersFrames(stack)
	for {
		frame, hasMore := frames.Next()
		if isIn(frame.Function, "main") || isIn(frame.Function, module) && !isIn(frame.Function, sdkPath) {
			return true
		}
		if !hasMore {
			return false
		}
	}
}

// isIn reports whether a function belongs to the package with this import path, or to one below it.
func isIn(function, path string) bool {
	return strings.HasPrefix(function, path+".") || strings.HasPrefix(function, path+"/")
}
