//go:build wasip1

// Package hostlog connects the default logger of log/slog to the attempt's log.
package hostlog

import (
	_ "unsafe" // for go:linkname

	"plugin.local/jobq/bindings/hostcall"
	host "plugin.local/jobq/bindings/jobq_handler_log"
)

// The values of slog.Level. A handler that doesn't use log/slog needn't link it.
const (
	levelInfo  = 0
	levelWarn  = 4
	levelError = 8
)

//go:linkname write log/slog.hostWrite
func write(level int, line string) {
	host.Write(hostLevel(level), hostcall.Text(line))
}

func hostLevel(level int) host.Level {
	switch {
	case level >= levelError:
		return host.Level_Error
	case level >= levelWarn:
		return host.Level_Warn
	case level >= levelInfo:
		return host.Level_Info
	default:
		return host.Level_Debug
	}
}
