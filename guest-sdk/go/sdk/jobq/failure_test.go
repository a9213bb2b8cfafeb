package jobq

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"
)

var errDown = errors.New("down")

// failOnce returns the work of a step that fails the first time. It counts how often it has run.
func failOnce(runs *int, err error) func() (int, error) {
	return func() (int, error) {
		if *runs++; *runs == 1 {
			return 0, err
		}
		return *runs, nil
	}
}

func TestACaughtFailureIsReplayedAfterASleep(t *testing.T) {
	for _, test := range []struct{ err, target error }{
		{fmt.Errorf("card: %w", errDown), errDown},
		{fmt.Errorf("%w `go`", ErrSignalTimeout), ErrSignalTimeout},
		{errors.Join(errDown, RetryAfter(time.Minute, "busy")), errDown},
		{&HTTPError{Kind: HTTPTimedOut, Message: "slow"}, context.DeadlineExceeded},
		{Snooze(time.Minute), Snooze(time.Minute)},
	} {
		fake := &Fake{}
		runs := 0
		handle := func(ctx *Context) error {
			_, err := Step(ctx, "card", failOnce(&runs, test.err))
			if !errors.Is(err, test.target) || errors.Is(err, context.Canceled) || AnswerOf(err) != AnswerOf(test.err) {
				t.Errorf("got %v, want %v", err, test.err)
			}
			return ctx.Sleep("cool-off", time.Hour)
		}
		_ = run(fake, handle)
		if err := run(fake, handle); err != nil || runs != 1 {
			t.Errorf("got %v after %d runs", err, runs)
		}
	}
}

func TestAFailingStepAfterACatchIsTheOnlyOneRetried(t *testing.T) {
	fake := &Fake{}
	var cards, invoices int
	handle := func(ctx *Context) error {
		_, err := Step(ctx, "card", failOnce(&cards, errDown))
		if err != nil {
			_, err = Step(ctx, "invoice", failOnce(&invoices, fmt.Errorf("no invoice either: %w", err)))
		}
		return err
	}
	if err := run(fake, handle); !errors.Is(err, errDown) {
		t.Fatal(err)
	}
	if err := run(fake, handle); err != nil || cards != 1 || invoices != 2 {
		t.Errorf("got %v after %d cards and %d invoices", err, cards, invoices)
	}
}

func TestAFailureThatIsReturnedAfterASleepIsRetriedWithItsNestedSteps(t *testing.T) {
	fake := &Fake{}
	runs := 0
	handle := func(ctx *Context) error {
		_, err := Step(ctx, "pay", func() (int, error) { return Step(ctx, "card", failOnce(&runs, errDown)) })
		if err == nil {
			return nil
		}
		_ = ctx.Sleep("pause", time.Hour)
		return fmt.Errorf("failed to pay: %w", err)
	}
	_ = run(fake, handle)
	if err := run(fake, handle); !errors.Is(err, errDown) || runs != 1 {
		t.Fatalf("got %v after %d runs", err, runs)
	}
	if err := run(fake, handle); err != nil || runs != 2 {
		t.Errorf("got %v after %d runs", err, runs)
	}
}

func TestAFailureStaysCaughtIfTheAttemptFailsWithAnEqualError(t *testing.T) {
	fake := &Fake{}
	runs := 0
	handle := func(ctx *Context) error {
		_, _ = Step(ctx, "card", failOnce(&runs, errDown))
		_, _ = Step(ctx, "invoice", func() (bool, error) { return true, nil })
		return errDown
	}
	for range 2 {
		if err := run(fake, handle); err != errDown || runs != 1 {
			t.Errorf("got %v after %d runs", err, runs)
		}
	}
}

func TestAFailureThatIsNotCaughtAgainIsFatal(t *testing.T) {
	fake := &Fake{}
	runs := 0
	handle := func(ctx *Context) error {
		_, err := Step(ctx, "pay", func() (int, error) {
			charge, err := Step(ctx, "card", failOnce(&runs, &HTTPError{Kind: HTTPConnect}))
			if _, ok := errors.AsType[net.Error](err); ok {
				return 0, ctx.Sleep("cool-off", time.Hour)
			}
			return charge, err
		})
		return err
	}
	_ = run(fake, handle)
	expectFatal(t, run(fake, handle), "went on to `cool-off`")
	expectFatal(t, run(fake, handle), "--from card")
	if runs != 1 {
		t.Errorf("it ran %d times", runs)
	}
}
