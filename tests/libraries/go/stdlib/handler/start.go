package handler

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"plugin.local/stdlib/jobq"
)

var (
	isResumed       = isCalledFrom("runtime.resume")
	initialisedAt   = time.Now()
	timerFromInit   = time.After(20 * time.Millisecond)
	directoryInInit = must(os.Getwd())
)

// start checks that the build's snapshot is used, and that it freezes nothing that belongs to an attempt.
var start = map[string]check{
	"snapshot": func(*jobq.Context, Payload) any {
		return []any{isResumed, os.Environ(), os.Args, flag.CommandLine.Name(), directoryInInit}
	},
	"clocks_in_init": func(ctx *jobq.Context, _ Payload) any {
		fired := <-timerFromInit
		return []bool{ctx.StartedAt().Sub(initialisedAt) < time.Second, fired.Sub(initialisedAt) >= 20*time.Millisecond}
	},
	"granted_time_zone": func(*jobq.Context, Payload) any { return []any{isResumed, noon.Local().String()} },
	"runtime_settings": func(*jobq.Context, Payload) any {
		debug.FreeOSMemory()
		return []any{isResumed, debug.SetGCPercent(100), debug.SetMemoryLimit(-1), greetingInInit, directoryInInit}
	},
	"granted_working_directory": func(*jobq.Context, Payload) any { return []any{isResumed, directoryInInit} },
}

func isCalledFrom(function string) bool {
	for depth := 0; ; depth++ {
		pc, _, _, found := runtime.Caller(depth)
		if !found || runtime.FuncForPC(pc).Name() == function {
			return found
		}
	}
}
