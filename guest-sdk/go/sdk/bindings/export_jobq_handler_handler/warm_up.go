package export_jobq_handler_handler

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"reflect"
	"runtime"

	"plugin.local/__ident__/handler"
)

// warmUp does work for the snapshot that each attempt would otherwise repeat. Only the standard library is initialised
// at this point, so it must not run the handler's code or use a package-level variable of the SDK.
//
//go:wasmexport jobq_warm_up
func warmUp() {
	// For a nil slice, encoding/json analyses and caches the type of the elements without calling their methods.
	for _, element := range []reflect.Type{reflect.TypeFor[handler.Payload](), reflect.TypeOf(handler.Handle).Out(0)} {
		_, _ = json.Marshal(reflect.Zero(reflect.SliceOf(element)).Interface())
	}

	// Logging, and pinning as the bindings do, allocate reusable buffers on first use.
	var record slog.Record
	record.Add("key", 0)
	_ = slog.NewTextHandler(io.Discard, nil).Handle(context.Background(), record)
	var pinner runtime.Pinner
	pinner.Pin(new(int))
	pinner.Unpin()
}
