package jobq

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// unregisterAfter gives the next test a component without functions.
func unregisterAfter(t *testing.T) {
	t.Cleanup(func() {
		registered.byType = nil
		registered.fallback = nil
	})
}

func dispatch(jobType, payload string) (string, error) {
	result, err := Attempt(&Fake{JobInfo: Job{JobType: jobType}}, Dispatch, json.RawMessage(payload))
	return string(result), err
}

func double(_ *Context, n int) (int, error)         { return 2 * n, nil }
func shout(_ *Context, text string) (string, error) { return strings.ToUpper(text), nil }

func TestEachTypeHasItsOwnFunction(t *testing.T) {
	unregisterAfter(t)
	Handle(func(ctx *Context, _ any) (string, error) { return "any " + ctx.Job().JobType, nil })
	HandleType("double", double)
	HandleType("shout", shout)
	for _, test := range [][3]string{{"double", `21`, `42`}, {"shout", `"hi"`, `"HI"`}, {"other", `{}`, `"any other"`}} {
		if result, err := dispatch(test[0], test[1]); result != test[2] || err != nil {
			t.Errorf("%s: got %s, %v", test[0], result, err)
		}
	}
	_, err := dispatch("double", `"hi"`)
	expectFatal(t, err, "bad payload")
}

func TestATypeWithoutAFunctionIsRetried(t *testing.T) {
	unregisterAfter(t)
	expectRetry := func(text string) {
		t.Helper()
		if _, err := dispatch("resize", `{}`); AnswerOf(err).Kind != KindRetry || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v", err)
		}
	}
	expectRetry("has registered no function")
	HandleType("shout", shout)
	HandleType("double", double)
	expectRetry("no function for the job type `resize`, only for `double`, `shout`")
}

func TestRegisteringTwicePanics(t *testing.T) {
	unregisterAfter(t)
	for text, register := range map[string]func(){
		"jobq.Handle was called twice":    func() { Handle(double) },
		"twice for the job type `double`": func() { HandleType("double", double) },
	} {
		register()
		func() {
			defer func() {
				if message := fmt.Sprint(recover()); !strings.Contains(message, text) {
					t.Errorf("got %s", message)
				}
			}()
			register()
		}()
	}
}

func TestAContextEndsWithItsAttempt(t *testing.T) {
	ctx, _ := Attempt(&Fake{}, func(ctx *Context, _ any) (*Context, error) { return ctx, nil }, nil)
	<-ctx.Done()
	_, stepErr := Step(ctx, "late", func() (bool, error) { return true, nil })
	for _, err := range []error{stepErr, ctx.Sleep("nap", time.Second)} {
		if !errors.Is(err, ErrAttemptEnded) {
			t.Errorf("got %v", err)
		}
	}
}

func TestAnAnswerWrapsLikeErrorf(t *testing.T) {
	declined := Retry("declined")
	err := Fatal("charging: %w", declined)
	if !errors.Is(err, declined) || AnswerOf(err) != (Answer{Kind: KindFatal, Message: "charging: declined"}) {
		t.Fatalf("got %#v", err)
	}
}
