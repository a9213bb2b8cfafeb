// Package handler does what no handler should, and what the template's does not:
// {"do": "panic" | "loop" | "hog" | "follow" | "print" | "fetch" | "steps" | "swallow_sleep" | "failed_step" |
// "random" | "signal" | "signal_timeout" | "uncaught_timeout" | "children" | "foreign" | "caught_failure" |
// "rethrown_failure" | "caught_once" | "race", "type", "url", "id", "ms"}.
package handler

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	oldrand "math/rand"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"plugin.local/__ident__/jobq"
)

type Payload struct {
	Do   string `json:"do"`
	Type string `json:"type"`
	URL  string `json:"url"`
	ID   string `json:"id"`
	Ms   int    `json:"ms"`
}

type Result map[string]any

var hoard [][]byte

func Handle(ctx *jobq.Context, payload Payload) (Result, error) {
	switch payload.Do {
	case "panic":
		panic("hostile to the end")
	case "loop":
		for {
		}
	case "hog":
		for {
			hoard = append(hoard, make([]byte, 1<<20))
		}
	case "follow":
		id, err := follow(ctx, payload.Type)
		return Result{"id": id}, err
	case "print":
		fmt.Print("no newline")
		return Result{}, nil
	case "random":
		return Result{"random": append(draw(), drawnAtStart...)}, nil
	case "fetch":
		return fetch(ctx, payload.URL)
	case "steps":
		return steps(ctx, payload.Type)
	case "swallow_sleep":
		func() {
			defer func() { _ = recover() }()
			_ = ctx.Sleep("grace", 30*24*time.Hour)
		}()
		return Result{"slept": true}, nil
	case "failed_step":
		_, _ = jobq.Step(ctx, "doomed", func() (string, error) {
			id, _ := follow(ctx, payload.Type)
			return id, jobq.Retry("doomed")
		})
		return Result{"ignored": true}, nil
	case "caught_failure", "rethrown_failure", "caught_once":
		return pay(ctx, payload.Do)
	case "race":
		return race(ctx, time.Duration(payload.Ms)*time.Millisecond)
	case "signal":
		return awaitSignal(ctx, 0)
	case "signal_timeout":
		_, err := awaitSignal(ctx, 100*time.Millisecond)
		return Result{"timed_out": errors.Is(err, jobq.ErrSignalTimeout)}, nil
	case "uncaught_timeout":
		return awaitSignal(ctx, 100*time.Millisecond)
	case "children":
		return children(ctx, payload.Type)
	case "foreign":
		return awaitJobs(ctx, "foreign", []string{payload.ID})
	}
	return Result{}, jobq.Fatal("no such deed")
}

func follow(ctx *jobq.Context, jobType string) (string, error) {
	options := &jobq.JobOptions{Timeout: 20 * time.Second, Tags: map[string]string{"from": "go"}}
	return ctx.Enqueue(jobType, map[string]int{"n": 21}, options)
}

func fetch(ctx *jobq.Context, url string) (Result, error) {
	response, err := ctx.PostJSON(url, map[string]string{"from": os.Getenv("SENDER")}, nil)
	if err != nil {
		return nil, err
	}
	if err := response.Check(); err != nil {
		return nil, err
	}
	var body any
	if err := response.JSON(&body); err != nil {
		return nil, err
	}
	return Result{"status": response.Status, "body": body, "type": response.Header.Get("content-type")}, nil
}

func steps(ctx *jobq.Context, jobType string) (Result, error) {
	mail := func() (string, error) { return ctx.Enqueue(jobType, map[string]int{"n": 1234}, nil) }
	if _, err := jobq.Step(ctx, "mail", mail); err != nil {
		return nil, err
	}
	at, err := jobq.Step(ctx, "at", func() (uint32, error) { return ctx.Job().Attempt, nil })
	if err != nil {
		return nil, err
	}
	if err := ctx.Sleep("nap", 100*time.Millisecond); err != nil {
		return nil, err
	}
	if ctx.Job().Attempt == 1 {
		return nil, jobq.RetryAfter(0, "once more")
	}
	return Result{"at": at, "key": ctx.StepKey("at")}, nil
}

var errDeclined = jobq.RetryAfter(0, "declined")

func pay(ctx *jobq.Context, deed string) (Result, error) {
	isFirst := ctx.Job().Attempt == 1
	paid, declined := jobq.Step(ctx, "card", func() (bool, error) {
		if isFirst {
			return false, errDeclined
		}
		return true, nil
	})
	if !errors.Is(declined, errDeclined) || deed == "caught_once" && !isFirst {
		return Result{"paid": paid}, declined
	}
	if _, err := jobq.Step(ctx, "invoice", func() (bool, error) { return true, nil }); err != nil {
		return nil, err
	}
	if err := ctx.Sleep("nap", 100*time.Millisecond); err != nil {
		return nil, err
	}
	if deed == "rethrown_failure" {
		return nil, fmt.Errorf("failed to pay: %w", declined)
	}
	if isFirst {
		return nil, jobq.RetryAfter(0, "once more")
	}
	return Result{"caught": declined.Error()}, nil
}

func race(ctx *jobq.Context, deadline time.Duration) (Result, error) {
	approval := jobq.Signal("approve", 0)
	first, err := ctx.WaitForFirst(approval, jobq.Signal("reject", 0), jobq.After("deadline", deadline))
	if err != nil || first.Name != "reject" {
		return Result{"first": first.Name, "value": nil}, err
	}
	if _, err := ctx.WaitForFirst(approval); err != nil {
		return nil, err
	}
	value, err := jobq.SignalOf[string](first)
	return Result{"first": first.Name, "value": value}, err
}

func awaitSignal(ctx *jobq.Context, timeout time.Duration) (Result, error) {
	value, err := jobq.WaitForSignal[any](ctx, "go", timeout)
	return Result{"signal": value}, err
}

func children(ctx *jobq.Context, jobType string) (Result, error) {
	ids, err := jobq.Step(ctx, "spawn", func() ([]string, error) {
		good, goodErr := ctx.Enqueue(jobType, map[string]int{"n": 21}, nil)
		bad, badErr := ctx.Enqueue(jobType, map[string]int{"n": -1}, nil)
		return []string{good, bad}, errors.Join(goodErr, badErr)
	})
	if err != nil {
		return nil, err
	}
	return awaitJobs(ctx, "children", ids)
}

func awaitJobs(ctx *jobq.Context, name string, ids []string) (Result, error) {
	jobs, err := jobq.WaitForJobs[any](ctx, name, ids)
	described := make([]Result, len(jobs))
	for i, job := range jobs {
		described[i] = Result{"id": job.ID, "status": job.Status, "result": job.Result, "error": nil}
		if job.Error != "" {
			described[i]["error"] = job.Error
		}
	}
	return Result{"jobs": described}, err
}

var drawnAtStart = draw()

// draw returns a value from each source of randomness that the build's snapshot could freeze.
func draw() []string {
	keys := map[int]bool{}
	ready := make(chan bool)
	close(ready)
	var selected []bool
	for key := range 100 {
		keys[key] = true
		select {
		case <-ready:
			selected = append(selected, true)
		case <-ready:
			selected = append(selected, false)
		}
	}
	return []string{
		cryptorand.Text(),
		fmt.Sprint(rand.Uint64()),
		fmt.Sprint(oldrand.Uint64()),
		fmt.Sprint(oldrand.New(oldrand.NewSource(time.Now().UnixNano())).Uint64()),
		fmt.Sprint(maphash.String(maphash.MakeSeed(), "text")),
		fmt.Sprint(slices.Collect(maps.Keys(keys))),
		fmt.Sprint(selected),
	}
}
