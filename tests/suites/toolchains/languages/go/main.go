// Does what no handler should, and what the template's does not:
// {"do": "panic" | "loop" | "hog" | "follow" | "print" | "fetch" | "steps" | "swallow_sleep" | "failed_step" |
// "random" | "signal" | "signal_timeout" | "uncaught_timeout" | "children" | "foreign" | "caught_failure" |
// "order" | "race" | "fan_out" | "step_race" | "stray_timer" | "panic_in_step", "type", "url", "id", "ms"}.
package main

import (
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"maps"
	oldrand "math/rand"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"plugin.local/jobq"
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

func main() { jobq.Handle(handle) }

func handle(ctx *jobq.Context, payload Payload) (Result, error) {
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
	case "caught_failure":
		return pay(ctx)
	case "order":
		return order(ctx, payload.URL)
	case "fan_out":
		return fanOut(ctx)
	case "step_race":
		return raceSteps(ctx)
	case "stray_timer":
		go func() {
			_, _ = jobq.Step(ctx, "slow", func() (bool, error) { time.Sleep(time.Hour); return true, nil })
		}()
		time.Sleep(time.Second)
		return Result{}, act(ctx, "late")
	case "panic_in_step":
		defer func() { _ = recover() }()
		return jobq.Step(ctx, "doomed", func() (Result, error) { panic("hostile to the end") })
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

// act runs a step that logs that it has run.
func act(ctx *jobq.Context, name string) error {
	_, err := jobq.Step(ctx, name, func() (bool, error) {
		slog.Info("ran " + name)
		return true, nil
	})
	return err
}

func order(ctx *jobq.Context, url string) (Result, error) {
	payment := "charge"
	if version := os.Getenv("VERSION"); version == "renamed" || version == "patched" && ctx.Patched("rename") {
		payment = "pay"
	}
	if err := act(ctx, payment); err != nil {
		return nil, err
	}
	if _, err := jobq.WaitForSignal[any](ctx, "packed", 0); err != nil {
		return nil, err
	}
	shipped, err := jobq.Step(ctx, "ship", func() (Result, error) {
		slog.Info("ran ship")
		return fetch(ctx, url)
	}, jobq.Tries(2))
	if failed, ok := err.(*jobq.StepFailed); ok && failed.Status == 503 {
		if err := act(ctx, "refund"); err != nil {
			return nil, err
		}
	}
	return shipped, err
}

// fanOut runs 100 steps, 8 at a time, as an errgroup with a limit does. Five of them fail at first, and so the job is
// suspended with steps in every state.
func fanOut(ctx *jobq.Context) (Result, error) {
	began, err := jobq.Step(ctx, "began", func() (time.Time, error) { return ctx.StartedAt(), nil })
	if err != nil {
		return nil, err
	}
	isFirstRun := ctx.StartedAt().Equal(began)
	slots := make(chan struct{}, 8)
	failures := make([]error, 100)
	var group sync.WaitGroup
	for n := range failures {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			_, failures[n] = jobq.StepN(ctx, "item", n, func() (bool, error) {
				time.Sleep(rand.N(5 * time.Millisecond))
				if isFirstRun && n%20 == 0 {
					return false, jobq.Snooze(time.Second)
				}
				slog.Info(fmt.Sprint("ran ", n))
				return true, nil
			})
		})
	}
	group.Wait()
	return Result{}, errors.Join(failures...)
}

// raceSteps returns the winner of a race, as it was before a sleep and as it is after it.
func raceSteps(ctx *jobq.Context) (Result, error) {
	decided := make(chan struct{})
	ended := make(chan string, 3)
	for _, name := range []string{"first", "fast", "last"} {
		go func() {
			_, _ = jobq.Step(ctx, name, func() (bool, error) {
				if name != "fast" {
					<-decided
				}
				slog.Info("ran " + name)
				return true, nil
			})
			ended <- name
		}()
	}
	winner := <-ended
	close(decided)
	before, err := jobq.Step(ctx, "winner", func() (string, error) { return winner, nil })
	if err != nil {
		return nil, err
	}
	return Result{"before": before, "after": winner}, ctx.Sleep("nap", time.Second)
}

func pay(ctx *jobq.Context) (Result, error) {
	isFirst := ctx.Job().Attempt == 1
	paid, err := jobq.Step(ctx, "card", func() (bool, error) {
		if isFirst {
			return false, jobq.RetryAfter(0, "declined")
		}
		return true, nil
	}, jobq.Tries(1))
	declined, ok := err.(*jobq.StepFailed)
	if !ok {
		return Result{"paid": paid}, err
	}
	if _, err := jobq.Step(ctx, "invoice", func() (bool, error) { return true, nil }); err != nil {
		return nil, err
	}
	if err := ctx.Sleep("nap", 100*time.Millisecond); err != nil {
		return nil, err
	}
	if isFirst {
		return nil, jobq.RetryAfter(0, "once more")
	}
	return Result{"caught": declined.Message}, nil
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
