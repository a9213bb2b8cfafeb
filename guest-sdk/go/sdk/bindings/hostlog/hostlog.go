// Package hostlog makes the host's log the default of log/slog.
//
// Go initialises independent packages in the order of their paths. This one precedes the handler's, whose package-level
// variables and init functions can therefore use or replace the default.
package hostlog

import (
	"context"
	"log"
	"log/slog"
	"os"
	"strings"

	"plugin.local/__ident__/bindings/hostcall"
	"plugin.local/__ident__/bindings/jobq_handler_log"
)

func init() {
	slog.SetDefault(slog.New(newHostLog()))
	// The message of log.Fatal is the error of the attempt if it is on stderr.
	log.SetOutput(os.Stderr)
}

// hostLog sends log records to the host, as `message key=value …`.
type hostLog struct {
	// Writes only the keys and values, to attrs.
	slog.Handler
	attrs *lastWrite
}

// lastWrite keeps what was last written to it. No other goroutine runs between the write and the end of Handler.Handle.
type lastWrite string

func (last *lastWrite) Write(text []byte) (int, error) {
	*last = lastWrite(text)
	return len(text), nil
}

func newHostLog() hostLog {
	attrs := new(lastWrite)
	keysAndValues := func(groups []string, attr slog.Attr) slog.Attr {
		if len(groups) == 0 && (attr.Key == slog.TimeKey || attr.Key == slog.LevelKey || attr.Key == slog.MessageKey) {
			return slog.Attr{}
		}
		return attr
	}
	options := &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: keysAndValues}
	return hostLog{slog.NewTextHandler(attrs, options), attrs}
}

func (host hostLog) Handle(ctx context.Context, record slog.Record) error {
	if err := host.Handler.Handle(ctx, record); err != nil {
		return err
	}
	attrs := string(*host.attrs)
	level := jobq_handler_log.Level_Debug
	switch {
	case record.Level >= slog.LevelError:
		level = jobq_handler_log.Level_Error
	case record.Level >= slog.LevelWarn:
		level = jobq_handler_log.Level_Warn
	case record.Level >= slog.LevelInfo:
		level = jobq_handler_log.Level_Info
	}
	jobq_handler_log.Write(level, hostcall.Text(strings.TrimSpace(record.Message+" "+attrs)))
	return nil
}

func (host hostLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return hostLog{host.Handler.WithAttrs(attrs), host.attrs}
}

func (host hostLog) WithGroup(name string) slog.Handler {
	return hostLog{host.Handler.WithGroup(name), host.attrs}
}
