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

func succeed(ctx *Context, name string) error {
	_, err := Step(ctx, name, func() (bool, error) { return true, nil })
	return err
}

func TestAReplayThatLeavesItsHistoryFailsBeforeANewStep(t *testing.T) {
	fake := &Fake{}
	original := func(ctx *Context) error { return errors.Join(succeed(ctx, "charge"), ctx.Sleep("nap", time.Hour)) }
	_ = run(fake, original)
	for missed, changed := range map[string]func(*Context){
		"charge": func(ctx *Context) {
			_, _ = Step(ctx, "pay", func() (any, error) { return nil, enqueue(ctx, "paid") })
		},
		"nap": func(ctx *Context) { _ = succeed(ctx, "charge") },
	} {
		err := run(fake, func(ctx *Context) error {
			changed(ctx)
			return nil
		})
		if err == nil || AnswerOf(err).Kind != KindRetry || !strings.Contains(err.Error(), "didn't reach `"+missed+"`") {
			t.Errorf("got %v, want it to miss %s", err, missed)
		}
	}
	expectCommitted(t, fake)
	if err := run(fake, original); err != nil {
		t.Error(err)
	}
}

func TestOnlyJobsThatHaveNotPassedAPatchTakeIt(t *testing.T) {
	handle := func(ctx *Context, _ any) (string, error) {
		name := "charge"
		if ctx.Patched("rename") {
			name = "pay"
		}
		return name, succeed(ctx, name)
	}
	for want, fake := range map[string]*Fake{"charge": {Steps: map[string]string{"charge": "true"}}, "pay": {}} {
		for range 2 {
			if got, err := Attempt(fake, handle, nil); got != want || err != nil {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		}
	}
}

func TestARefusalIsFatalAndCannotBeIgnored(t *testing.T) {
	for part, mistake := range map[string]func(*Context){
		"already used that name": func(ctx *Context) { _ = errors.Join(succeed(ctx, "stored"), succeed(ctx, "stored")) },
		"failed to write the value of step `channel`": func(ctx *Context) {
			_ = succeed(ctx, "stored")
			_, _ = Step(ctx, "channel", func() (chan int, error) { return make(chan int), nil })
		},
		"wait `nap` is inside step `outer`": func(ctx *Context) {
			_ = succeed(ctx, "stored")
			_, _ = Step(ctx, "outer", func() (any, error) { return nil, ctx.Sleep("nap", time.Hour) })
		},
	} {
		expectFatal(t, run(&Fake{Steps: map[string]string{"stored": "true"}}, func(ctx *Context) error {
			mistake(ctx)
			return nil
		}), part)
	}
}

func TestAStoredValueOfAnotherTypeEndsTheAttemptWithoutKillingTheJob(t *testing.T) {
	err := run(&Fake{Steps: map[string]string{"stored": "true"}}, func(ctx *Context) error {
		_, _ = Step(ctx, "stored", func() (int, error) { return 1, nil })
		return nil
	})
	if err == nil || AnswerOf(err).Kind != KindRetry || !strings.Contains(err.Error(), "isn't what this handler expects") {
		t.Fatal(err)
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
		goIn(&group, func() { swallow(ctx) })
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
