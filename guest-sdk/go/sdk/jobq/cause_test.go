package jobq

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

type declined struct {
	Code     int
	Body     string
	Callback func()
	Token    string `json:"-"`
}

func (err *declined) Error() string { return "declined" }

// opaque panics if its unexported field is lost.
type opaque struct{ cause error }

func (err opaque) Error() string { return err.cause.Error() }

// replayOf returns the error of a step that failed with original before a sleep.
func replayOf(t *testing.T, original error) error {
	t.Helper()
	fake := &Fake{}
	runs := 0
	var replayed error
	handle := func(ctx *Context) error {
		_, replayed = Step(ctx, "card", failOnce(&runs, original))
		return ctx.Sleep("cool-off", time.Hour)
	}
	_ = run(fake, handle)
	if err := run(fake, handle); err != nil || runs != 1 {
		t.Fatalf("got %v after %d runs", err, runs)
	}
	if size := len(fake.caught["card"].Details); size > 8<<10 {
		t.Fatalf("the host would drop details of %d bytes", size)
	}
	return replayed
}

func mustFind[E error](t *testing.T, err error) E {
	t.Helper()
	found, ok := errors.AsType[E](err)
	if !ok {
		t.Fatalf("found no %T in %v", found, err)
	}
	return found
}

func TestAsFindsTheFirstCauseOfItsTypeInAReplayedError(t *testing.T) {
	first := &declined{Code: 51, Callback: func() {}, Token: "secret"}
	err := replayOf(t, fmt.Errorf("card: %w", errors.Join(first, &declined{Code: 5})))
	var found *declined
	if !errors.As(err, &found) || found.Code != 51 || found.Token != "" {
		t.Errorf("got %#v", found)
	}
	if _, ok := errors.AsType[*url.Error](err); ok {
		t.Error("it found a type that the original didn't have")
	}
}

func TestAsRebuildsTheErrorsOfTheStandardLibrary(t *testing.T) {
	_, missing := os.Open("/no/such/file")
	_, notNumber := strconv.Atoi("x")
	notJSON := json.Unmarshal([]byte("[1,]"), new(any))
	request := &url.Error{Op: "Get", URL: "https://example.com", Err: &HTTPError{Kind: HTTPDenied, Message: "denied"}}
	err := replayOf(t, errors.Join(missing, notNumber, notJSON, request))

	if found := mustFind[*fs.PathError](t, err); found.Error() != missing.Error() || !errors.Is(found, fs.ErrNotExist) {
		t.Errorf("got %v", found)
	}
	if found := mustFind[syscall.Errno](t, err); found != syscall.ENOENT {
		t.Errorf("got %v", found)
	}
	if found := mustFind[*strconv.NumError](t, err); found.Num != "x" || !errors.Is(found.Err, strconv.ErrSyntax) {
		t.Errorf("got %v", found)
	}
	if found := mustFind[*json.SyntaxError](t, err); found.Offset != mustFind[*json.SyntaxError](t, notJSON).Offset {
		t.Errorf("got %#v", found)
	}
	found := mustFind[*url.Error](t, err)
	if AnswerOf(found) != AnswerOf(request) || mustFind[*HTTPError](t, found.Err).Kind != HTTPDenied {
		t.Errorf("got %v", found)
	}
}

func TestAsFindsACauseThatWasReplayedTwice(t *testing.T) {
	err := replayOf(t, fmt.Errorf("again: %w", replayOf(t, &declined{Code: 51})))
	if found := mustFind[*declined](t, err); found.Code != 51 {
		t.Errorf("got %#v", found)
	}
}

func TestAsLeavesOutAFieldThatIsTooLarge(t *testing.T) {
	err := replayOf(t, &declined{Code: 51, Body: strings.Repeat("x", 10_000)})
	if found := mustFind[*declined](t, err); found.Code != 51 || found.Body != "" {
		t.Errorf("got %#v", found)
	}
}

func TestAsDoesNotHandOutAnErrorThatPanics(t *testing.T) {
	if _, ok := errors.AsType[opaque](replayOf(t, opaque{errDown})); ok {
		t.Error("it was handed out")
	}
}

type login struct {
	User     string
	Password string
}

type unauthorized struct {
	APIKey          string `json:"key"`
	Credential      string `json:"access_token"`
	Header          map[string][]string
	Logins          []login
	Extra           map[string]int64
	PasswordExpired bool
	Err             error
}

func (err *unauthorized) Error() string { return "unauthorized" }

func TestCredentialsAreNotStored(t *testing.T) {
	original := &unauthorized{
		APIKey:          "hunter2",
		Credential:      "hunter2",
		Header:          map[string][]string{"Authorization": {"hunter2"}, "Retry-After": {"3"}},
		Logins:          []login{{User: "ann", Password: "hunter2"}},
		Extra:           map[string]int64{"password_id": 1<<62 + 1},
		PasswordExpired: true,
		Err:             &unauthorized{APIKey: "hunter2"},
	}
	if details := (&failedStep{err: original}).marshalDetails(); strings.Contains(details, "hunter2") {
		t.Errorf("stored %s", details)
	}
	found := mustFind[*unauthorized](t, replayOf(t, original))
	if found.Header["Retry-After"][0] != "3" || found.Logins[0].User != "ann" {
		t.Errorf("got %#v", found)
	}
	if !found.PasswordExpired || found.Extra["password_id"] != 1<<62+1 {
		t.Errorf("got %#v", found)
	}
}
