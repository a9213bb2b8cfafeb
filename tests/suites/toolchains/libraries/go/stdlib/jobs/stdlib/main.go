// Uses the parts of the standard library that depend on the system.
package main

import "plugin.local/jobq"

type Payload struct {
	Check string
	Dir   string
}

type check func(*jobq.Context, Payload) any

func main() { jobq.Handle(handle) }

func handle(ctx *jobq.Context, payload Payload) (any, error) {
	for _, checks := range []map[string]check{start, system, files, goroutines} {
		if check, found := checks[payload.Check]; found {
			result := check(ctx, payload)
			err, _ := result.(error)
			return result, err
		}
	}
	return nil, jobq.Fatal("no such check")
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
