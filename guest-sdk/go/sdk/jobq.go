// Package jobq is the API for writing handlers. A handler is a main package that registers its functions:
//
//	func main() {
//		jobq.HandleType("send_email", sendEmail)
//		jobq.HandleType("resize", resize)
//	}
//
// Nothing here needs WebAssembly, so handlers can be tested natively; see Fake. README.md is a tour of the API.
//
// `jobq plugin build` replaces this directory with the SDK for its version of jobq, so don't edit it.
package jobq

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// A handler is a registered function, whose payload and result are JSON.
type handler func(*Context, json.RawMessage) (json.RawMessage, error)

// registered holds the functions of the component.
var registered struct {
	byType map[string]handler
	// fallback is the function passed to Handle, or nil.
	fallback handler
}

// Handle registers the function for every job type of the component that has none from HandleType.
//
// Call it in main, which runs at the start of an instance's first attempt and must return. A second call panics.
//
// The payload is parsed from JSON, and the job is dead if it isn't a P. The result is written as JSON. AnswerOf says
// what an error means for the job.
func Handle[P, R any](handle func(*Context, P) (R, error)) {
	if registered.fallback != nil {
		panic("jobq.Handle was called twice; to give each job type its own function, call jobq.HandleType")
	}
	registered.fallback = withJSON(handle)
}

// HandleType is like Handle, but registers the function for one job type. It panics if the type already has one.
//
// jobq.toml assigns types to the component, with `plugin = "NAME.wasm"` under `[jobs.TYPE]`.
func HandleType[P, R any](jobType string, handle func(*Context, P) (R, error)) {
	if registered.byType[jobType] != nil {
		panic("jobq.HandleType was called twice for the job type `" + jobType + "`; remove one of the calls")
	}
	registered.byType = with(registered.byType, jobType, withJSON(handle))
}

// Dispatch calls the function that is registered for the type of the job. If there is none, the job is retried, because
// a deployment may add one.
//
// The bindings call it for every attempt. A test can call main once, and then pass Dispatch to Attempt.
func Dispatch(ctx *Context, payload json.RawMessage) (json.RawMessage, error) {
	if handle := registered.byType[ctx.job.JobType]; handle != nil {
		return handle(ctx, payload)
	}
	if registered.fallback != nil {
		return registered.fallback(ctx, payload)
	}
	if len(registered.byType) == 0 {
		return nil, Retry("this component has registered no function: call jobq.Handle or jobq.HandleType in main")
	}
	types := strings.Join(slices.Sorted(maps.Keys(registered.byType)), "`, `")
	return nil, Retry("this component has no function for the job type `%s`, only for `%s`: call jobq.HandleType for "+
		"it in main, or change the type's `plugin` in jobq.toml", ctx.job.JobType, types)
}

func withJSON[P, R any](handle func(*Context, P) (R, error)) handler {
	return func(ctx *Context, text json.RawMessage) (json.RawMessage, error) {
		var payload P
		if err := json.Unmarshal(text, &payload); err != nil {
			return nil, Fatal("bad payload: %v", err)
		}
		result, err := handle(ctx, payload)
		// A step that is still running may write to the result.
		ctx.Settle()
		if err != nil {
			return nil, err
		}
		written, err := json.Marshal(result)
		if err != nil {
			ctx.WithholdResult("it can't be written as JSON: " + err.Error())
			return nil, nil
		}
		return written, nil
	}
}
