package jobq

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"
)

// goIn is sync.WaitGroup.Go, which Go 1.24 lacks.
func goIn(group *sync.WaitGroup, function func()) {
	group.Add(1)
	go func() {
		defer group.Done()
		function()
	}()
}

// together runs the functions in goroutines, and waits for them.
func together(functions ...func()) {
	var group sync.WaitGroup
	for _, function := range functions {
		goIn(&group, function)
	}
	group.Wait()
}

func TestARaceHasTheSameWinnerAfterASleep(t *testing.T) {
	// Natively, the goroutine that starts last tends to run first, so try both as the winner.
	for _, fast := range []string{"a", "b"} {
		fake := &Fake{}
		var winners []string
		handle := func(ctx *Context) error {
			decided := make(chan struct{})
			ended := make(chan string, 2)
			for _, name := range []string{"a", "b"} {
				go func() {
					_, _ = Step(ctx, name, func() (any, error) {
						if name != fast {
							<-decided
						}
						return nil, nil
					})
					ended <- name
				}()
			}
			winners = append(winners, <-ended)
			close(decided)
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

func TestStepsBehindALimitSurviveFailuresAndACrash(t *testing.T) {
	fake := &Fake{CrashAfter: "item:50"}
	works := make([]flaky, 100)
	for n := 0; n < len(works); n += 20 {
		works[n] = flaky{failures: 1, err: Retry("down")}
	}
	handle := func(ctx *Context) error {
		slots := make(chan struct{}, 4)
		var group sync.WaitGroup
		for n := range works {
			slots <- struct{}{}
			goIn(&group, func() {
				defer func() { <-slots }()
				_, _ = StepN(ctx, "item", n, works[n].run)
			})
		}
		group.Wait()
		return nil
	}
	if err := finish(fake, handle); err != ErrCrash {
		t.Fatal(err)
	}
	if err := finish(fake, handle); err != nil {
		t.Fatal(err)
	}
	for n, work := range works {
		if work.runs != work.failures+1 {
			t.Errorf("step %d ran %d times", n, work.runs)
		}
	}
}

func TestAWaitOrBackoffDoesNotInterruptARunningStep(t *testing.T) {
	for name, pause := range map[string]func(*Context){
		"wait":    func(ctx *Context) { _ = ctx.Sleep("nap", time.Hour) },
		"backoff": func(ctx *Context) { _, _ = Step(ctx, "flaky", (&flaky{failures: 1, err: Retry("down")}).run) },
	} {
		fake := &Fake{}
		slow := func() (int, error) {
			time.Sleep(3 * fakePollInterval)
			return 7, nil
		}
		err := run(fake, func(ctx *Context) error {
			together(func() { pause(ctx) }, func() { _, _ = StepOnce(ctx, "slow", slow) })
			return nil
		})
		if err == nil || AnswerOf(err).Kind != KindSnooze || fake.Steps["slow"] != "7" {
			t.Errorf("%s: got %v, %v", name, err, fake.Steps)
		}
	}
}

func TestASignalWinsWhileAStepIsRunning(t *testing.T) {
	fake := &Fake{}
	err := run(fake, func(ctx *Context) error {
		stopped := make(chan struct{})
		go func() {
			_, _ = Step(ctx, "work", func() (int, error) {
				fake.SendSignal("stop", nil)
				<-stopped
				return 7, nil
			})
		}()
		defer close(stopped)
		_, err := WaitForSignal[any](ctx, "stop", 0)
		return err
	})
	if err != nil || fake.Steps["work"] != "7" {
		t.Errorf("the loser must be stored although the handler has returned: got %v, %v", err, fake.Steps)
	}
}

func TestWaitsInGoroutinesRaceAndTheirLosersAreDropped(t *testing.T) {
	fake := &Fake{}
	handle := func(ctx *Context, _ any) (string, error) {
		ended := make(chan string, 2)
		for _, name := range []string{"approve", "reject"} {
			go func() {
				_, _ = WaitForSignal[any](ctx, name, 0)
				ended <- name
			}()
		}
		return <-ended, nil
	}
	_, _ = Attempt(fake, handle, nil)
	fake.SendSignal("reject", nil)
	for range 5 {
		if winner, err := Attempt(fake, handle, nil); winner != "reject" || err != nil {
			t.Errorf("got %q, %v", winner, err)
		}
		fake.SendSignal("approve", nil)
	}
}

func TestARetryReopensTheFailedStepOfAFanOut(t *testing.T) {
	fake := &Fake{}
	works := []flaky{{}, {failures: 1, err: Fatal("broken")}, {}}
	handle := func(ctx *Context) error {
		failures := make([]error, len(works))
		var group sync.WaitGroup
		for n := range works {
			goIn(&group, func() { _, failures[n] = StepN(ctx, "item", n, works[n].run) })
		}
		group.Wait()
		return failures[1]
	}
	expectFatal(t, run(fake, handle), "broken")
	fake.RetryJob()
	if err := run(fake, handle); err != nil {
		t.Error(err)
	}
}

func TestTheBackoffOfANestedStepSuspendsTheJob(t *testing.T) {
	fake := &Fake{}
	steady := &flaky{}
	shaky := &flaky{failures: 1, err: errors.New("down")}
	handle := func(ctx *Context) error {
		_, err := Step(ctx, "outer", func() (any, error) {
			together(func() { _, _ = Step(ctx, "steady", steady.run) }, func() { _, _ = Step(ctx, "shaky", shaky.run) })
			return nil, nil
		}, Tries(1))
		return err
	}
	if err := run(fake, handle); err != Snooze(time.Second) {
		t.Fatal(err)
	}
	if err := run(fake, handle); err != nil || steady.runs != 1 {
		t.Errorf("got %v after %d runs", err, steady.runs)
	}
}

func TestAGoroutineThatNoOutcomeHasResumedCannotBeginAStep(t *testing.T) {
	expectFatal(t, run(&Fake{}, func(ctx *Context) error {
		begun := make(chan struct{})
		go func() {
			_, _ = Step(ctx, "produce", func() (any, error) {
				close(begun)
				select {}
			})
		}()
		<-begun
		return succeed(ctx, "consume")
	}), "reached step `consume` after a timer, I/O or a running step had resumed it, while step `produce` was pending")
}

func TestATimerBetweenStepsIsAllowed(t *testing.T) {
	err := run(&Fake{}, func(ctx *Context) error {
		_ = succeed(ctx, "a")
		time.Sleep(time.Millisecond)
		together(func() { _ = succeed(ctx, "b") }, func() { _ = succeed(ctx, "c") })
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
