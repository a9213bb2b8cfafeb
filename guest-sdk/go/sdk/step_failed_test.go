package jobq

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// flaky is the work of a step that fails at first.
type flaky struct {
	failures int
	err      error
	runs     int
}

func (work *flaky) run() (int, error) {
	work.runs++
	if work.runs <= work.failures {
		return 0, work.err
	}
	return work.runs, nil
}

// finish runs attempts until one isn't snoozed.
func finish(fake *Fake, handle func(*Context) error) error {
	for range 50 {
		if err := run(fake, handle); err == nil || AnswerOf(err).Kind != KindSnooze {
			return err
		}
	}
	return errors.New("the job is still snoozed")
}

func TestAStepIsRetriedWithoutTheHandlerSeeingItsFailure(t *testing.T) {
	fake := &Fake{}
	work := &flaky{failures: 2, err: errors.New("down")}
	handle := func(ctx *Context) error {
		if _, err := Step(ctx, "fetch", work.run); err != nil {
			t.Error(err)
		}
		return nil
	}
	for _, want := range []error{Snooze(time.Second), Snooze(time.Second), nil} {
		if err := run(fake, handle); err != want {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	if len(fake.Warnings) != 2 || fake.Warnings[0] != "a try of step `fetch` failed: down" {
		t.Errorf("got %q", fake.Warnings)
	}
}

func TestAFailureIsFinalAfterTheLastTry(t *testing.T) {
	for _, test := range []struct {
		step    func(*Context, string, func() (int, error), ...StepOption) (int, error)
		options []StepOption
		err     error
		runs    int
	}{
		{Step[int], nil, Retry("down"), 3},
		{Step[int], nil, RetryAfter(time.Hour, "down"), 3},
		{Step[int], nil, RetryAfter(0, "down"), 3},
		{Step[int], nil, Fatal("down"), 1},
		{Step[int], []StepOption{Tries(5)}, Retry("down"), 5},
		{StepOnce[int], nil, Retry("down"), 1},
		{StepOnce[int], []StepOption{Tries(2)}, Retry("down"), 2},
	} {
		work := &flaky{failures: 9, err: test.err}
		expectFatal(t, finish(&Fake{}, func(ctx *Context) error {
			_, err := test.step(ctx, "fetch", work.run, test.options...)
			return err
		}), "step `fetch` failed: down")
		if work.runs != test.runs {
			t.Errorf("%#v: it ran %d times, want %d", test.err, work.runs, test.runs)
		}
	}
}

func TestASnoozeUsesNoTry(t *testing.T) {
	work := &flaky{failures: 5, err: Snooze(time.Hour)}
	err := finish(&Fake{}, func(ctx *Context) error {
		_, err := StepOnce(ctx, "poll", work.run)
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

type Declined struct{}

func (*Declined) Error() string   { return "no funds" }
func (*Declined) Code() string    { return "card_declined" }
func (*Declined) StatusCode() int { return 402 }

type numbered int

func (err numbered) Error() string { return "numbered" }
func (err numbered) Code() int     { return int(err) }

func TestEveryAttemptGetsTheStoredFailure(t *testing.T) {
	noHeader := func(string) string { return "" }
	for _, test := range []struct {
		err  error
		want StepFailed
	}{
		{&Declined{}, StepFailed{"pay", "Declined", "no funds", "card_declined", 402}},
		{fmt.Errorf("card: %w", numbered(7)), StepFailed{"pay", "", "card: numbered", "7", 0}},
		{CheckStatus("the bank", 404, noHeader, nil), StepFailed{"pay", "", "the bank answered 404", "", 404}},
		{errors.New(strings.Repeat("x", 2_000)), StepFailed{"pay", "", strings.Repeat("x", 1_024), "", 0}},
	} {
		fake := &Fake{}
		work := &flaky{failures: 1, err: test.err}
		for range 2 {
			err := run(fake, func(ctx *Context) error {
				_, err := Step(ctx, "pay", func() (int, error) { return Step(ctx, "card", work.run, Tries(1)) })
				return err
			})
			if failed, ok := err.(*StepFailed); !ok || *failed != test.want {
				t.Errorf("got %#v, want %#v", err, test.want)
			}
		}
	}
}

func TestAnErrorThatWrapsAFailedStepIsOrdinary(t *testing.T) {
	card := &flaky{failures: 1, err: Fatal("declined")}
	tries := 0
	err := finish(&Fake{}, func(ctx *Context) error {
		_, err := Step(ctx, "pay", func() (int, error) {
			tries++
			_, err := Step(ctx, "card", card.run)
			return 0, fmt.Errorf("no payment: %w", err)
		})
		return fmt.Errorf("no order: %w", err)
	})
	if AnswerOf(err).Kind != KindRetry || tries != 3 || card.runs != 1 {
		t.Errorf("got %v after %d tries and %d charges", err, tries, card.runs)
	}
}

func TestARefundedOrderIsNotShippedByARetry(t *testing.T) {
	fake := &Fake{}
	ship := &flaky{failures: 1, err: Fatal("no stock")}
	refund := &flaky{}
	saga := func(ctx *Context) error {
		_ = succeed(ctx, "charge")
		_, err := Step(ctx, "ship", ship.run)
		if err != nil {
			_, _ = Step(ctx, "refund", refund.run)
		}
		return err
	}
	expectFatal(t, run(fake, saga), "step `ship` failed: no stock")
	fake.RetryJob()
	expectFatal(t, run(fake, saga), "step `ship` failed: no stock")
	if ship.runs != 1 || refund.runs != 1 {
		t.Errorf("it shipped %d times and refunded %d times", ship.runs, refund.runs)
	}
}
