// The job type `__name__`: doubles a number.
//
// An ordinary program: the payload is on stdin, the result goes to stdout, and exit status 0
// means success. Any other status causes a retry, with the end of stderr as the error message.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

// The largest accepted number.
const maxN = 1_000_000

// Payload is the payload of a job, parsed from JSON.
type Payload struct {
	N *int64 `json:"n"`
	// The state of a simulated external service: "up" or "down".
	Service string `json:"service"`
}

// Result is the result of a job, written as JSON.
type Result struct {
	Doubled int64 `json:"doubled"`
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	var payload Payload
	if err := json.NewDecoder(os.Stdin).Decode(&payload); err != nil {
		return fmt.Errorf("bad payload: %w", err)
	}
	result, err := double(payload)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(result)
}

// double doubles the number, or returns an error.
func double(payload Payload) (Result, error) {
	if payload.N == nil {
		return Result{}, errors.New("bad payload: `n` is missing")
	}
	n := *payload.N
	if n < 0 || n > maxN {
		return Result{}, fmt.Errorf("`n` is %d, which is not in 0 to %d", n, maxN)
	}
	// `jobq logs ID` shows anything written to stderr.
	fmt.Fprintf(os.Stderr, "doubling %d\n", n)
	if payload.Service == "down" {
		return Result{}, errors.New("the service is down")
	}
	return Result{Doubled: n * 2}, nil
}
