package jobq

import (
	"slices"
	"strconv"
	"testing"
	"time"
)

func TestARaceHasTheSameWinnerAfterASleep(t *testing.T) {
	// Natively, the goroutine that starts last tends to run first, so try both as the winner.
	for _, fast := range []string{"a", "b"} {
		fake := &Fake{}
		var winners []string
		handle := func(ctx *Context) error {
			decided := make(chan struct{})
			start := func(name string) chan string {
				done := make(chan string, 1)
				go func() {
					value, _ := Step(ctx, name, func() (string, error) {
						if name != fast {
							<-decided
						}
						return name, nil
					})
					done <- value
				}()
				return done
			}
			a := start("a")
			b := start("b")
			select {
			case winner := <-a:
				winners = append(winners, winner)
				close(decided)
				<-b
			case winner := <-b:
				winners = append(winners, winner)
				close(decided)
				<-a
			}
			return ctx.Sleep("cool-off", time.Hour)
		}
		for range 10 {
			_ = run(fake, handle)
		}
		if !slices.Equal(winners, slices.Repeat([]string{fast}, 10)) {
			t.Errorf("got %v, want only %s", winners, fast)
		}
	}
}

func TestOutcomesArriveInTheSameOrderInEveryAttempt(t *testing.T) {
	fake := &Fake{}
	handle := func(ctx *Context, _ any) ([]int, error) {
		done := make(chan int)
		for i := range 20 {
			go func() {
				_, _ = StepN(ctx, "item", i, func() (int, error) { return i, nil })
				done <- i
			}()
		}
		var order []int
		for range 20 {
			order = append(order, <-done)
		}
		return order, nil
	}
	first, _ := Attempt(fake, handle, nil)
	if again, err := Attempt(fake, handle, nil); err != nil || !slices.Equal(first, again) {
		t.Errorf("got %v, %v, want %v", again, err, first)
	}
}

func TestAnInterruptedLoserDoesNotBeatASlowlyReachedWinner(t *testing.T) {
	fake := &Fake{}
	handle := func(ctx *Context, _ any) (string, error) {
		done := make(chan string, 2)
		go func() {
			time.Sleep(20 * time.Millisecond)
			_ = succeed(ctx, "winner")
			done <- "winner"
		}()
		if ctx.Job().Attempt > 1 {
			go func() {
				_ = succeed(ctx, "loser")
				done <- "loser"
			}()
		}
		return <-done, ctx.Sleep("cool-off", time.Hour)
	}
	_, _ = Attempt(fake, handle, nil)
	if got, err := Attempt(fake, handle, nil); err != nil || got != "winner" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestOutcomesThatAreNeverReachedDelayAnAttemptAtMostOnce(t *testing.T) {
	for _, test := range []struct {
		left time.Duration
		call func(func())
	}{
		{time.Minute, func(steps func()) { steps() }},
		{time.Second, func(steps func()) { together(steps) }},
	} {
		fake := &Fake{Left: test.left}
		handle := func(ctx *Context) error {
			test.call(func() {
				for i := range 20 {
					if ctx.Job().Attempt == 1 || i%2 == 1 {
						_ = succeed(ctx, strconv.Itoa(i))
					}
				}
			})
			return nil
		}
		_ = run(fake, handle)
		started := time.Now()
		if err := run(fake, handle); err != nil || time.Since(started) > 2*time.Second {
			t.Errorf("got %v after %v", err, time.Since(started))
		}
	}
}
