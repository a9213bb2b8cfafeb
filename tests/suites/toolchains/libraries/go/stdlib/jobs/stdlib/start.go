package main

import (
	"flag"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"plugin.local/jobq"
)

var (
	initialisedAt   = time.Now()
	timerFromInit   = time.After(20 * time.Millisecond)
	awaitTimer      = sync.OnceValue(func() time.Time { return <-timerFromInit })
	directoryInInit = must(os.Getwd())
)

// start checks that initialisation sees the attempt's environment, directories and clocks.
var start = map[string]check{
	"process": func(*jobq.Context, Payload) any {
		return []any{os.Environ(), os.Args, flag.CommandLine.Name(), directoryInInit}
	},
	"clocks_in_init": func(ctx *jobq.Context, _ Payload) any {
		fired := awaitTimer()
		return []bool{ctx.StartedAt().Sub(initialisedAt) < time.Second, fired.Sub(initialisedAt) >= 20*time.Millisecond}
	},
	"granted_time_zone": func(*jobq.Context, Payload) any { return noon.Local().String() },
	"runtime_settings": func(*jobq.Context, Payload) any {
		debug.FreeOSMemory()
		return []any{debug.SetGCPercent(100), debug.SetMemoryLimit(-1), greetingInInit, directoryInInit}
	},
	"granted_working_directory": func(*jobq.Context, Payload) any { return directoryInInit },
}
