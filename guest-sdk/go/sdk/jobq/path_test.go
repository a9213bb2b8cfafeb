package jobq

import (
	"errors"
	"net"
	"sync"
	"testing"
	"time"
)

func succeed(ctx *Context, name string) error {
	_, err := Step(ctx, name, func() (bool, error) { return true, nil })
	return err
}

// failCard runs a step whose error is a net.Error only until it is replayed. It reports whether it is one.
func failCard(ctx *Context) bool {
	_, err := Step(ctx, "card", func() (bool, error) { return false, &HTTPError{Kind: HTTPTimedOut} })
	_, ok := errors.AsType[net.Error](err)
	return ok
}

// together runs each function in a goroutine, and waits for all.
func together(functions ...func()) {
	var group sync.WaitGroup
	for _, function := range functions {
		group.Go(function)
	}
	group.Wait()
}

func TestAnotherPathAfterAReplayedFailureIsFatalEvenIfThatIsIgnored(t *testing.T) {
	for name, otherPath := range map[string]func(*Context){
		"step":   func(ctx *Context) { _ = succeed(ctx, "backup") },
		"steps":  func(ctx *Context) { _ = errors.Join(succeed(ctx, "other"), succeed(ctx, "backup")) },
		"sleep":  func(ctx *Context) { _ = ctx.Sleep("backup", time.Hour) },
		"signal": func(ctx *Context) { _, _ = WaitForSignal[int](ctx, "backup", 0) },
		"jobs":   func(ctx *Context) { _, _ = WaitForJobs[int](ctx, "backup", nil) },
		"first":  func(ctx *Context) { _, _ = ctx.WaitForFirst(Signal("backup", 0)) },
		"return": func(*Context) {},
	} {
		t.Run(name, func(t *testing.T) {
			fake := &Fake{CrashAfter: "invoice", Left: time.Second}
			handle := func(ctx *Context) error {
				if failCard(ctx) {
					return succeed(ctx, "invoice")
				}
				otherPath(ctx)
				return nil
			}
			_ = run(fake, handle)
			expectFatal(t, run(fake, handle), "went on to `invoice`")
			// A plain `jobq retry` must not get any further.
			expectFatal(t, run(fake, handle), "--from card")
			if len(fake.Steps) != 1 {
				t.Errorf("got %v", fake.Steps)
			}
		})
	}
}

func TestAnotherPathIsFatalWithGoroutines(t *testing.T) {
	for name, handle := range map[string]func(*Context, func(isSame bool)){
		"inside one": func(ctx *Context, goOn func(bool)) {
			together(func() { goOn(failCard(ctx)) })
		},
		"after one": func(ctx *Context, goOn func(bool)) {
			var isSame bool
			together(func() { isSame = failCard(ctx) })
			goOn(isSame)
		},
		"before one": func(ctx *Context, goOn func(bool)) {
			isSame := failCard(ctx)
			together(func() { goOn(isSame) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			fake := &Fake{CrashAfter: "invoice", Left: time.Second}
			attempt := func(ctx *Context) error {
				handle(ctx, func(isSame bool) {
					if isSame {
						_ = succeed(ctx, "invoice")
					} else {
						_ = succeed(ctx, "backup")
					}
				})
				return nil
			}
			_ = run(fake, attempt)
			expectFatal(t, run(fake, attempt), "went on to `invoice`")
		})
	}
}

func TestAFailureMayBeCaughtByTheStepOfASlowerGoroutine(t *testing.T) {
	fake := &Fake{CrashIn: "mail"}
	handle := func(ctx *Context) error {
		failed := make(chan struct{})
		together(func() {
			failCard(ctx)
			close(failed)
			if ctx.Job().Attempt > 1 {
				_ = succeed(ctx, "invoice")
			}
		}, func() {
			<-failed
			time.Sleep(20 * time.Millisecond)
			_ = succeed(ctx, "mail")
		})
		return nil
	}
	_ = run(fake, handle)
	if err := run(fake, handle); err != nil || len(fake.Steps) != 2 {
		t.Errorf("got %v, %v", err, fake.Steps)
	}
}

func TestAFailureMayBeCaughtByANestedStepThatIsNeverReachedAgain(t *testing.T) {
	fake := &Fake{}
	handle := func(ctx *Context) error {
		begun := make(chan struct{})
		failed := make(chan struct{})
		together(func() {
			if ctx.Job().Attempt == 1 {
				<-begun
			}
			failCard(ctx)
			close(failed)
		}, func() {
			_, _ = Step(ctx, "outer", func() (bool, error) {
				close(begun)
				<-failed
				return true, succeed(ctx, "inner")
			})
		})
		return ctx.Sleep("cool-off", time.Hour)
	}
	_ = run(fake, handle)
	if err := run(fake, handle); err != nil {
		t.Error(err)
	}
}

// A semaphore may admit goroutines in another order in each attempt.
func TestGoroutinesMayRunInAnotherOrderAfterAFailure(t *testing.T) {
	fake := &Fake{CrashIn: "a"}
	handle := func(ctx *Context) error {
		names := []string{"a", "b"}
		if ctx.Job().Attempt > 1 {
			names = []string{"b", "a"}
		}
		together(func() { failCard(ctx) })
		for _, name := range names {
			together(func() { _ = succeed(ctx, name) })
		}
		return nil
	}
	_ = run(fake, handle)
	if err := run(fake, handle); err != nil || len(fake.Steps) != 2 {
		t.Errorf("got %v, %v", err, fake.Steps)
	}
}
