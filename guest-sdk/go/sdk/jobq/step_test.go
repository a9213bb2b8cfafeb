package jobq

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"
)

// shop charges and ships, and counts how often it did.
type shop struct {
	charged, shipped int
	once             bool
}

func (shop *shop) handle(ctx *Context, _ struct{}) (string, error) {
	run := Step[string]
	if shop.once {
		run = StepOnce[string]
	}
	charge, err := run(ctx, "charge", func() (string, error) {
		shop.charged++
		return "ch_1 " + ctx.StepKey("charge"), nil
	})
	if err != nil {
		return "", err
	}
	_, err = StepN(ctx, "ship", 7, func() (bool, error) {
		shop.shipped++
		return true, nil
	})
	return charge, err
}

func TestAFinishedStepIsNotRepeated(t *testing.T) {
	shop, fake := &shop{}, &Fake{CrashAfter: "charge"}
	if _, err := Attempt(fake, shop.handle, struct{}{}); err != ErrCrash {
		t.Fatal(err)
	}
	charge, err := Attempt(fake, shop.handle, struct{}{})
	if err != nil || charge != "ch_1 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10:charge" || shop.charged != 1 || shop.shipped != 1 {
		t.Errorf("got %q, %v, %v", charge, err, shop)
	}
	if fake.Steps["ship:7"] != "true" || fake.JobInfo.Attempt != 2 {
		t.Errorf("got %v", fake)
	}
}

func TestAnInterruptedStepIsRepeatedUnlessItIsOnce(t *testing.T) {
	for _, test := range []struct {
		once    bool
		charged int
		want    string
	}{{false, 2, ""}, {true, 1, "must not be repeated"}} {
		shop, fake := &shop{once: test.once}, &Fake{CrashIn: "charge"}
		if _, err := Attempt(fake, shop.handle, struct{}{}); err != ErrCrash {
			t.Fatal(err)
		}
		_, err := Attempt(fake, shop.handle, struct{}{})
		if shop.charged != test.charged || (err != nil) != test.once || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, %v", shop, err)
		}
	}
}

func TestAFailedStepIsRepeatedAndAForgottenOneToo(t *testing.T) {
	fake, runs := &Fake{}, 0
	handle := func(ctx *Context, forget bool) (int, error) {
		if forget {
			if err := ctx.Forget("count"); err != nil {
				return 0, err
			}
		}
		return Step(ctx, "count", func() (int, error) {
			if runs++; runs == 1 {
				return 0, Retry("the first fails")
			}
			return runs, nil
		})
	}
	for _, test := range []struct {
		forget bool
		want   int
	}{{false, 0}, {false, 2}, {false, 2}, {true, 3}} {
		if got, _ := Attempt(fake, handle, test.forget); got != test.want {
			t.Errorf("got %d, want %d", got, test.want)
		}
	}
}

func TestRefusedStepsSayWhy(t *testing.T) {
	_, err := Attempt(&Fake{}, func(ctx *Context, _ struct{}) (int, error) {
		return Step(ctx, "one", func() (int, error) {
			return Step(ctx, "one", func() (int, error) { return 1, nil })
		})
	}, struct{}{})
	if answer := AnswerOf(err); answer.Kind != KindFatal || !strings.HasPrefix(answer.Message, "step `one` was used twice") {
		t.Error(answer)
	}
	_, err = Attempt(&Fake{Steps: map[string]string{"one": `"text"`}}, func(ctx *Context, _ struct{}) (int, error) {
		return Step(ctx, "one", func() (int, error) { return 1, nil })
	}, struct{}{})
	if answer := AnswerOf(err); answer.Kind != KindFatal || !strings.Contains(answer.Message, "isn't what this handler expects") {
		t.Error(answer)
	}
}

func TestTheFakeHasTheLimitsOfTheHost(t *testing.T) {
	expectFatal(t, run(&Fake{}, func(ctx *Context) error {
		_, err := Step(ctx, "big", func() (string, error) { return strings.Repeat("x", 512<<10), nil })
		return err
	}), "more than 524288 bytes")
	expectFatal(t, run(&Fake{}, func(ctx *Context) error {
		for range 10_001 {
			_ = enqueue(ctx, "child")
		}
		return nil
	}), "at most 10000")
}

func TestSleepSnoozesUntilTheTimeIsOver(t *testing.T) {
	fake := &Fake{Clock: time.UnixMilli(1_000)}
	remind := func(ctx *Context, _ struct{}) (bool, error) { return true, ctx.Sleep("remind", 24*time.Hour) }
	_, err := Attempt(fake, remind, struct{}{})
	if AnswerOf(err) != (Answer{Kind: KindSnooze, After: 24 * time.Hour}) {
		t.Fatal(err)
	}
	fake.Clock = fake.Clock.Add(-time.Hour)
	if _, err := Attempt(fake, remind, struct{}{}); AnswerOf(err).After != time.Hour {
		t.Errorf("an hour early: got %v", err)
	}
	if done, err := Attempt(fake, remind, struct{}{}); err != nil || !done || fake.Steps["remind"] != "86401000" {
		t.Errorf("when the time is over: got %v", err)
	}
}

func TestASleepCannotBeSwallowed(t *testing.T) {
	swallow := func(ctx *Context) {
		defer func() { _ = recover() }()
		_ = ctx.Sleep("grace", time.Hour)
	}
	inGoroutine := func(ctx *Context) {
		var group sync.WaitGroup
		group.Go(func() { swallow(ctx) })
		group.Wait()
	}
	for _, sleep := range []func(*Context){swallow, inGoroutine} {
		fake := &Fake{}
		err := run(fake, func(ctx *Context) error {
			defer ctx.Progress(100, "deferred")
			sleep(ctx)
			_, err := Step(ctx, "after", func() (any, error) { return nil, enqueue(ctx, "after") })
			return err
		})
		if err == nil || AnswerOf(err).Kind != KindSnooze || len(fake.Steps) != 0 || fake.Shown != nil {
			t.Errorf("got %v, %v, %v", err, fake.Steps, fake.Shown)
		}
		expectCommitted(t, fake)
	}
}

func TestACancelledJobEndsItsContext(t *testing.T) {
	fake := &Fake{}
	ctx := fake.Context()
	if ctx.Err() != nil {
		t.Error("it was done from the start")
	}
	fake.Cancelled = true
	<-ctx.Done()
	if !errors.Is(ctx.Err(), context.Canceled) {
		t.Error(ctx.Err())
	}
}
