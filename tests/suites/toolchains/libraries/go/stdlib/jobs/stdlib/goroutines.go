package main

import (
	"context"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"time"

	"plugin.local/jobq"
)

func recurse(depth int) int {
	if depth == 0 {
		return 0
	}
	return 1 + recurse(depth-1)
}

var goroutines = map[string]check{
	"left_running": func(*jobq.Context, Payload) any {
		work := make(chan string)
		go func() { panic(<-work) }()
		go func() { work <- "still ran" }()
		return nil
	},
	"left_ticking": func(*jobq.Context, Payload) any {
		go func() {
			for range time.Tick(time.Millisecond) {
			}
		}()
		return "done"
	},
	"signal_context": func(job *jobq.Context, _ Payload) any {
		ctx, stop := signal.NotifyContext(job, os.Interrupt)
		defer stop()
		ctx, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
		defer cancel()
		<-ctx.Done()
		return ctx.Err().Error()
	},
	"deep_recursion": func(*jobq.Context, Payload) any { return recurse(2_000) },
	// The host allocates in the guest to return a step's value, while other goroutines keep the collector busy.
	"steps_during_collections": func(ctx *jobq.Context, _ Payload) any {
		lengths := make([]int, 10)
		var group sync.WaitGroup
		for worker := range lengths {
			group.Go(func() {
				for i := range 50 {
					name := strconv.Itoa(worker*100 + i)
					lengths[worker] += must(jobq.Step(ctx, name, func() (int, error) {
						return len(strings.Repeat(name, 200_000)), nil
					}))
				}
			})
		}
		group.Wait()
		return lengths
	},
}
