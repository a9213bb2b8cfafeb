package slog

import (
	"context"
	"strings"
	"sync"
	_ "unsafe" // for go:linkname
)

// hostWrite is implemented in bindings/hostlog.
//
//go:linkname hostWrite
func hostWrite(level int, line string)

// newDefaultHandler makes the attempt's log the default. A call of SetDefault would come too late for the packages that
// are initialised before the SDK, and would undo their own.
func newDefaultHandler(func(uintptr, []byte) error) Handler {
	keysAndValues := func(groups []string, attr Attr) Attr {
		if len(groups) == 0 && (attr.Key == TimeKey || attr.Key == LevelKey || attr.Key == MessageKey) {
			return Attr{}
		}
		return attr
	}
	attrs := new(lastWrite)
	return hostLog{NewTextHandler(attrs, &HandlerOptions{Level: LevelDebug, ReplaceAttr: keysAndValues}), attrs}
}

// hostLog sends log records to the host, as `message key=value …`.
type hostLog struct {
	// Writes only the keys and values, to attrs.
	Handler
	attrs *lastWrite
}

// lastWrite keeps what was last written to it. Write locks it, and take unlocks it.
type lastWrite struct {
	mutex sync.Mutex
	text  string
}

func (last *lastWrite) Write(text []byte) (int, error) {
	last.mutex.Lock()
	last.text = string(text)
	return len(text), nil
}

func (last *lastWrite) take() string {
	defer last.mutex.Unlock()
	return last.text
}

func (host hostLog) Handle(ctx context.Context, record Record) error {
	if err := host.Handler.Handle(ctx, record); err != nil {
		return err
	}
	attrs := host.attrs.take()
	hostWrite(int(record.Level), strings.TrimSpace(record.Message+" "+attrs))
	return nil
}

func (host hostLog) WithAttrs(attrs []Attr) Handler {
	return hostLog{host.Handler.WithAttrs(attrs), host.attrs}
}

func (host hostLog) WithGroup(name string) Handler {
	return hostLog{host.Handler.WithGroup(name), host.attrs}
}
