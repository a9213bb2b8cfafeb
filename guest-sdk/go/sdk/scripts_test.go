package jobq

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// host/worker/tests/workflow_scripts/script.rs describes these types.
type scriptedAttempt struct {
	Signals []string
	Cancels bool
	CrashIn string `json:"crash_in"`
	Calls   []scriptedCall
	Answers []string
	End     string
}

type scriptedCall struct {
	Op, Name, Throws      string
	Once                  bool
	Calls                 []scriptedCall
	Children, Count, Size int
	Waits                 []struct {
		Kind, Name string
		Ms         int64
	}
}

func TestTheFakeAnswersAsTheHostDoes(t *testing.T) {
	lines, err := os.ReadFile("../../../tests/support/workflows.ndjson")
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(lines) {
		var script struct {
			Name     string
			Attempts []scriptedAttempt
		}
		if err := json.Unmarshal(line, &script); err != nil {
			t.Fatal(err)
		}
		t.Run(script.Name, func(t *testing.T) { replayScript(t, script.Attempts) })
	}
}

func replayScript(t *testing.T, attempts []scriptedAttempt) {
	fake := &Fake{}
	var children []string
	for number, attempt := range attempts {
		for _, name := range attempt.Signals {
			fake.SendSignal(name, name)
		}
		if attempt.Cancels {
			for _, id := range children {
				fake.FinishJob(FinishedJob[any]{ID: id, Status: StatusCancelled})
			}
		}
		fake.Clock = time.Unix(1e9, 0).Add(time.Duration(number) * 2 * time.Hour)
		fake.CrashIn = attempt.CrashIn

		handler := &scriptedHandler{}
		_, err := Attempt(fake, func(ctx *Context, calls []scriptedCall) (any, error) {
			handler.perform(ctx, calls)
			return nil, nil
		}, attempt.Calls)
		children = append(children, handler.committed...)
		if end := scriptedEnd(err); end != attempt.End || !slices.Equal(handler.answers, attempt.Answers) {
			t.Fatalf("attempt %d: got %q, %s (%v); want %q, %s", number, handler.answers, end, err, attempt.Answers, attempt.End)
		}
	}
}

func scriptedEnd(err error) string {
	switch {
	case err == nil:
		return "completed"
	case errors.Is(err, ErrCrash):
		return "crashed"
	case AnswerOf(err).Kind == KindSnooze:
		return "suspended"
	case AnswerOf(err).Kind == KindFatal:
		return "dead"
	case strings.Contains(err.Error(), "left its history"):
		return "stuck"
	}
	return "failed"
}

type scriptedHandler struct {
	answers, awaited, committed []string
}

func (h *scriptedHandler) answer(format string, args ...any) {
	h.answers = append(h.answers, fmt.Sprintf(format, args...))
}

func (h *scriptedHandler) perform(ctx *Context, calls []scriptedCall) {
	for _, call := range calls {
		switch call.Op {
		case "step":
			h.step(ctx, call)
		case "steps":
			for number := range call.Count {
				_, _ = Step(ctx, strconv.Itoa(number), func() (string, error) { return strings.Repeat("x", call.Size-2), nil })
			}
		case "wait":
			h.wait(ctx, call)
		case "enqueue":
			h.awaited = append(h.awaited, enqueueChild(ctx))
		case "patched":
			h.answer("%s %t", call.Name, ctx.Patched(call.Name))
		case "retire":
			ctx.RetirePatch(call.Name)
		default:
			panic(call.Op)
		}
	}
}

func (h *scriptedHandler) step(ctx *Context, call scriptedCall) {
	run := Step[[]string]
	if call.Once {
		run = StepOnce[[]string]
	}
	ids, err := run(ctx, call.Name, func() ([]string, error) {
		h.answer("ran %s", call.Name)
		h.perform(ctx, call.Calls)
		ids := []string{}
		for range call.Children {
			ids = append(ids, enqueueChild(ctx))
		}
		thrown := map[string]error{
			"retry_after": RetryAfter(time.Hour, "later"), "snooze": Snooze(time.Hour), "fatal": Fatal("never"),
		}
		return ids, thrown[call.Throws]
	})
	if err != nil {
		h.answer("%s failed", call.Name)
		return
	}
	h.answer("%s ok", call.Name)
	h.awaited = append(h.awaited, ids...)
	h.committed = append(h.committed, ids...)
}

func (h *scriptedHandler) wait(ctx *Context, call scriptedCall) {
	var waits []Wait
	for _, wait := range call.Waits {
		duration := time.Duration(wait.Ms) * time.Millisecond
		byKind := map[string]Wait{
			"sleep": After(wait.Name, duration), "signal": Signal(wait.Name, duration), "jobs": Jobs(wait.Name, h.awaited),
		}
		waits = append(waits, byKind[wait.Kind])
	}
	first, err := ctx.WaitForFirst(waits...)
	switch kind := call.Waits[first.Index].Kind; {
	case err != nil:
		h.answer("%s timed out", first.Name)
	case kind == "sleep":
		h.answer("%s over", first.Name)
	case kind == "signal":
		value, _ := SignalOf[string](first)
		h.answer("%s got %s", first.Name, value)
	default:
		jobs, _ := JobsOf[any](first)
		var statuses []string
		for _, job := range jobs {
			statuses = append(statuses, string(job.Status))
		}
		h.answer("%s ended %s", first.Name, strings.Join(statuses, ","))
	}
}

func enqueueChild(ctx *Context) string {
	id, err := ctx.Enqueue("child", nil, nil)
	if err != nil {
		panic(err)
	}
	return id
}
