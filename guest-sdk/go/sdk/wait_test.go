package jobq

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func approve(ctx *Context, timeout time.Duration) (int, error) {
	return WaitForSignal[int](ctx, "go", timeout)
}

// join enqueues three children and waits for those at these positions.
func join(ctx *Context, positions []int) ([]FinishedJob[int], error) {
	var ids, awaited []string
	for n := range 3 {
		id, err := StepN(ctx, "spawn", n, func() (string, error) { return ctx.Enqueue("child", n, nil) })
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	for _, position := range positions {
		awaited = append(awaited, ids[position])
	}
	return WaitForJobs[int](ctx, "join", awaited)
}

func expectFatal(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || AnswerOf(err).Kind != KindFatal || !strings.Contains(AnswerOf(err).Message, part) {
		t.Errorf("got %v, want a fatal error with %q", err, part)
	}
}

func TestAJobWaitsUntilTheFirstSignalArrives(t *testing.T) {
	fake := &Fake{}
	if _, err := Attempt(fake, approve, time.Hour); err != Snooze(time.Hour) || fake.WaitingFor != "go" {
		t.Fatalf("got %v, waiting for %q", err, fake.WaitingFor)
	}
	fake.SendSignal("go", 1)
	fake.SendSignal("go", 2)
	fake.TimeOut("go")
	for range 2 {
		if value, err := Attempt(fake, approve, time.Hour); value != 1 || err != nil || fake.WaitingFor != "" {
			t.Errorf("got %v, %v, waiting for %q", value, err, fake.WaitingFor)
		}
	}
	if fake.Steps["go"] != `{"signal":1}` || !fake.Clock.IsZero() {
		t.Errorf("got %v at %v", fake.Steps, fake.Clock)
	}
}

func TestAnUnhandledTimeoutIsFatalEvenIfTheSignalArrivesLater(t *testing.T) {
	fake := &Fake{}
	fake.TimeOut("go")
	for range 2 {
		_, err := Attempt(fake, approve, time.Hour)
		expectFatal(t, err, "timed out waiting for signal `go`")
		fake.SendSignal("go", 1)
	}
	if _, err := Attempt(&Fake{}, approve, -time.Second); !errors.Is(err, ErrSignalTimeout) {
		t.Errorf("got %v", err)
	}
}

func TestOtherFailuresAreNotTimeouts(t *testing.T) {
	fake := &Fake{}
	fake.SendSignal("go", "text")
	_, err := Attempt(fake, approve, 0)
	expectFatal(t, err, "the value of signal `go` isn't what this handler expects")
	if errors.Is(err, ErrSignalTimeout) {
		t.Errorf("%v is a timeout", err)
	}
	_, err = Attempt(&Fake{Steps: map[string]string{"go": "null"}}, approve, 0)
	if scriptedEnd(err) != "stuck" {
		t.Errorf("got %v", err)
	}
}

func TestAWaitEndsTheAttemptFromAnyGoroutine(t *testing.T) {
	fake := &Fake{}
	_, err := Attempt(fake, func(ctx *Context, _ any) (bool, error) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			defer func() { _ = recover() }()
			_, _ = approve(ctx, 0)
		}()
		<-done
		return Step(ctx, "ship", func() (bool, error) { return true, nil })
	}, nil)
	if err != Snooze(maxSnooze) || len(fake.Steps) != 0 {
		t.Errorf("got %v, %v", err, fake.Steps)
	}
}

func TestJobsAreReturnedInTheOrderOfTheirIDsOnceAllHaveFinished(t *testing.T) {
	fake, order := &Fake{}, []int{2, 1, 0, 0}
	outcomes := []FinishedJob[any]{{Result: 7}, {Status: StatusDead, Error: "broken"}, {Status: StatusCancelled}}
	for i, job := range outcomes {
		if _, err := Attempt(fake, join, order); fake.WaitingFor != "join" {
			t.Fatalf("got %v with %d finished jobs", err, i)
		}
		job.ID = fake.FollowUpIDs[i]
		fake.FinishJob(job)
	}
	ids := fake.FollowUpIDs
	first := FinishedJob[int]{ids[0], StatusCompleted, 7, ""}
	want := []FinishedJob[int]{{ids[2], StatusCancelled, 0, ""}, {ids[1], StatusDead, 0, "broken"}, first, first}
	if jobs, err := Attempt(fake, join, order); err != nil || !slices.Equal(jobs, want) {
		t.Errorf("got %v, %v", jobs, err)
	}
	_, err := Attempt(fake, join, []int{0})
	if scriptedEnd(err) != "stuck" {
		t.Errorf("got %v", err)
	}
	if jobs, err := Attempt(&Fake{}, join, nil); err != nil || len(jobs) != 0 {
		t.Errorf("got %v, %v", jobs, err)
	}
}

func TestOnlyChildrenAndParentsCanBeAwaited(t *testing.T) {
	wait := func(ctx *Context, id string) ([]FinishedJob[int], error) {
		if id == "" {
			id, _ = ctx.Enqueue("child", nil, nil)
		}
		return WaitForJobs[int](ctx, "join", []string{id})
	}
	fake := &Fake{}
	fake.FinishJob(FinishedJob[any]{ID: "other", Result: "text"})
	_, err := Attempt(fake, wait, "")
	expectFatal(t, err, "isn't committed yet")
	_, err = Attempt(fake, wait, "other")
	expectFatal(t, err, "job `other` is not a child")
	fake.AddParent("other")
	_, err = Attempt(fake, wait, "other")
	expectFatal(t, err, "the result of job other isn't what this handler expects")
}

func decide(ctx *Context, _ any) (string, error) {
	first, err := ctx.WaitForFirst(After("deadline", time.Hour), Signal("approve", 0), Signal("reject", 0))
	return first.Name, err
}

func TestARaceKeepsItsWinner(t *testing.T) {
	for want, end := range map[string]func(*Fake){
		"deadline": func(fake *Fake) { fake.Clock = fake.Now().Add(time.Hour) },
		"reject": func(fake *Fake) {
			fake.TimeOut("deadline")
			fake.SendSignal("reject", nil)
		},
	} {
		fake := &Fake{}
		if _, err := Attempt(fake, decide, nil); err != Snooze(time.Hour) || fake.WaitingFor != "approve" {
			t.Fatalf("got %v, waiting for %q", err, fake.WaitingFor)
		}
		end(fake)
		for range 2 {
			if got, err := Attempt(fake, decide, nil); got != want || err != nil {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
			fake.SendSignal("approve", nil)
		}
	}
}

func TestTheLoserOfARaceCanWinTheNext(t *testing.T) {
	handle := func(ctx *Context, _ any) (int, error) {
		child := Jobs("child", []string{"other"})
		first, _ := ctx.WaitForFirst(child, Signal("go", 0))
		second, _ := ctx.WaitForFirst(Signal("stop", 0), child)
		value, signalErr := SignalOf[int](first)
		jobs, jobsErr := JobsOf[int](second)
		if err := errors.Join(signalErr, jobsErr); err != nil {
			return 0, err
		}
		return value + jobs[0].Result, nil
	}
	fake := &Fake{}
	fake.AddParent("other")
	fake.SendSignal("go", 1)
	_, _ = Attempt(fake, handle, nil)
	fake.FinishJob(FinishedJob[any]{ID: "other", Result: 7})
	for range 2 {
		if sum, err := Attempt(fake, handle, nil); sum != 8 || err != nil {
			t.Errorf("got %v, %v", sum, err)
		}
	}
}

func TestATimeoutIsNotMistakenForItsSignal(t *testing.T) {
	first, err := (&Fake{}).Context().WaitForFirst(After("deadline", time.Hour), Signal("approve", -time.Second))
	if first.Name != "approve" || !errors.Is(err, ErrSignalTimeout) {
		t.Errorf("got %v, %v", first, err)
	}
}

func TestAProgramThatIgnoresTheStatusGetsNoDeadJob(t *testing.T) {
	IgnoresStatus = true
	defer func() { IgnoresStatus = false }()
	fake := &Fake{}
	_, _ = Attempt(fake, join, []int{0})
	fake.FinishJob(FinishedJob[any]{ID: fake.FollowUpIDs[0], Status: StatusDead, Error: "no disk"})
	_, err := Attempt(fake, join, []int{0})
	expectFatal(t, err, "which is dead and has none")
}

func TestAStepInAGoroutineThatNothingWaitsForIsFatal(t *testing.T) {
	_, err := Attempt(&Fake{}, func(ctx *Context, _ int) (int, error) {
		go func() {
			_, _ = Step(ctx, "a", func() (int, error) { return 1, nil })
		}()
		return 0, nil
	}, 0)
	expectFatal(t, err, "step `a` hadn't begun")
}
