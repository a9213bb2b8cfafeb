package jobq

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// run runs one attempt of a handler without payload or result.
func run(fake *Fake, handle func(*Context) error) error {
	_, err := Attempt(fake, func(ctx *Context, _ any) (any, error) { return nil, handle(ctx) }, nil)
	return err
}

func enqueue(ctx *Context, jobType string) error {
	_, err := ctx.Enqueue(jobType, nil, nil)
	return err
}

func expectCommitted(t *testing.T, fake *Fake, want ...string) {
	t.Helper()
	var got []string
	for _, job := range fake.FollowUps {
		got = append(got, job.JobType)
	}
	if !slices.Equal(got, want) {
		t.Errorf("committed %q, want %q", got, want)
	}
}

func TestJobsBelongToTheStepOfTheirGoroutine(t *testing.T) {
	fake := &Fake{}
	err := run(fake, func(ctx *Context) error {
		var begun, enqueued, steps sync.WaitGroup
		begun.Add(2)
		enqueued.Add(3)
		for name, failure := range map[string]error{"finished": nil, "failed": Fatal("failed")} {
			goIn(&steps, func() {
				_, _ = Step(ctx, name, func() (any, error) {
					begun.Done()
					begun.Wait()
					go func() {
						defer enqueued.Done()
						_ = enqueue(ctx, name)
					}()
					enqueued.Wait()
					return nil, failure
				})
			})
		}
		begun.Wait()
		err := enqueue(ctx, "outside")
		enqueued.Done()
		steps.Wait()
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	expectCommitted(t, fake, "finished", "outside")
}

func TestOnlyTheJobsOfFinishedStepsOutliveAFailedAttempt(t *testing.T) {
	fake := &Fake{}
	_ = run(fake, func(ctx *Context) error {
		_ = enqueue(ctx, "attempt")
		_, err := Step(ctx, "outer", func() (any, error) {
			_, _ = Step(ctx, "inner", func() (any, error) { return nil, enqueue(ctx, "inner") })
			_ = enqueue(ctx, "outer")
			return nil, Retry("failed")
		})
		return err
	})
	expectCommitted(t, fake, "inner")
}

func TestAGoroutineCannotEnqueueAfterItsStep(t *testing.T) {
	err := run(&Fake{}, func(ctx *Context) error {
		ended, late := make(chan struct{}), make(chan error)
		_, _ = Step(ctx, "brief", func() (any, error) {
			go func() {
				<-ended
				late <- enqueue(ctx, "late")
			}()
			return nil, nil
		})
		close(ended)
		return <-late
	})
	if err == nil || !strings.HasPrefix(err.Error(), "step `brief` enqueued a job after it had ended") {
		t.Error(err)
	}
}

func TestAForeignGoroutineCannotEnqueueDuringAStep(t *testing.T) {
	work, done := make(chan *Context), make(chan error)
	go func() { done <- enqueue(<-work, "pooled") }()
	err := run(&Fake{}, func(ctx *Context) error {
		_, err := Step(ctx, "delegate", func() (any, error) {
			work <- ctx
			return nil, <-done
		})
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "its owner is unknown") {
		t.Error(err)
	}
}

func TestThePayloadIsWrittenAtTheCall(t *testing.T) {
	fake, payload := &Fake{}, []int{1}
	_, err := fake.Context().Enqueue("mail", payload, &JobOptions{Key: "ada"})
	payload[0] = 2
	if err != nil || string(fake.FollowUps[0].Payload) != "[1]" || fake.FollowUps[0].Options.Key != "ada" {
		t.Errorf("got %v, %v", fake.FollowUps, err)
	}
}

func TestInvalidOptionsAreRefused(t *testing.T) {
	for _, options := range []JobOptions{{In: time.Hour, At: time.Now()}, {Timeout: -time.Second}} {
		if _, err := (&Fake{}).Context().Enqueue("mail", nil, &options); err == nil {
			t.Errorf("accepted %+v", options)
		}
	}
}
