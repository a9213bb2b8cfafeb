package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// serve returns a client of this handler. tests/suites/sdk has the tests with a daemon.
func serve(t *testing.T, config Config, handler http.HandlerFunc) *Client {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	t.Setenv("JOBQ_URL", server.URL+"/behind/a/proxy/")
	client, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func TestTheEnvironmentSetsTheURLAndTheToken(t *testing.T) {
	t.Setenv("JOBQ_TOKEN", "secret")
	requests := make(chan string, 1)
	client := serve(t, Config{}, func(w http.ResponseWriter, r *http.Request) {
		requests <- r.URL.EscapedPath() + " " + r.Header.Get("Authorization")
		io.WriteString(w, `{"id": "a/b", "status": "pending"}`)
	})
	if _, err := client.Get(t.Context(), "a/b"); err != nil {
		t.Fatal(err)
	}
	if request := <-requests; request != "/behind/a/proxy/v1/jobs/a%2Fb Bearer secret" {
		t.Error(request)
	}
	if printed := fmt.Sprintf("%v %+v", client, client); strings.Contains(printed, "secret") {
		t.Error(printed)
	}
}

func TestAnInvalidConfigurationIsRefused(t *testing.T) {
	for part, config := range map[string]Config{
		"JOBQ_URL":   {URL: "localhost:7440"},
		"URL":        {URL: "http://user:secret@host/?query"},
		"line break": {Token: "secret\n"},
		"Timeout":    {Timeout: -1},
		"Table":      {Table: `jobs"; DROP TABLE users; --`},
		"Schema":     {Schema: "a.b"},
	} {
		_, err := New(config)
		if !errors.Is(err, ErrBadRequest) || !strings.Contains(err.Error(), part) {
			t.Errorf("%s: %v", part, err)
		} else if strings.Contains(err.Error(), "secret") {
			t.Errorf("%v reveals a secret", err)
		}
	}
}

func TestInvalidOptionsAreRefused(t *testing.T) {
	for part, options := range map[string]JobOptions{
		"In and At":      {In: time.Second, At: time.Now()},
		"negative":       {Timeout: -time.Second},
		"StartWithin":    {StartWithin: time.Millisecond},
		"Priority":       {Priority: Priority(32768)},
		"Key is not":     {Key: "\xff"},
		"need a Key":     {UniqueFor: time.Hour},
		"needs Replace":  {Key: "k", MaxWait: time.Hour},
		"together with":  {Key: "k", Replace: true, AfterSettled: []string{"id"}},
		"ids of jobs":    {After: []string{""}},
		"Group":          {Group: "a\x00b"},
		"Traceparent":    {Traceparent: "00-00000000000000000000000000000000-b7ad6b7169203331-01"},
		"IdempotencyKey": {IdempotencyKey: "a\nb"},
		"jobq.hook":      {Tags: map[string]string{"jobq.hook": "x"}},
		"the tag empty":  {Tags: map[string]string{"empty": ""}},
	} {
		_, err := prepareJob("work", nil, &options)
		if !errors.Is(err, ErrBadRequest) || !strings.Contains(err.Error(), part) {
			t.Errorf("%s: %v", part, err)
		}
	}
	if _, err := prepareJob("two words", nil, nil); !errors.Is(err, ErrBadRequest) {
		t.Error(err)
	}
}

func TestPayloadsAreCompactJSON(t *testing.T) {
	for expected, payload := range map[string]any{
		`{}`:                     nil,
		`{"bytes":1}`:            []byte(`{ "bytes": 1 }`),
		`[9007199254740993]`:     json.RawMessage(`[9007199254740993]`),
		`"<é>"`:                  "<é>",
		`"2030-01-02T12:00:00Z"`: time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC),
	} {
		job, err := prepareJob("work", payload, nil)
		if err != nil || string(job.payload) != expected {
			t.Errorf("expected %s: %s, %v", expected, job.payload, err)
		}
	}
	for _, payload := range []any{[]byte("not JSON"), []byte("\"\xff\""), math.NaN(), make(chan int)} {
		if _, err := prepareJob("work", payload, nil); !errors.Is(err, ErrBadRequest) {
			t.Errorf("%v: %v", payload, err)
		}
	}
}

func TestACancelledCallReportsWhetherItWasSent(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	client := serve(t, Config{Timeout: time.Hour}, func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		cancel()
		<-r.Context().Done()
	})
	for _, wasSent := range []bool{true, false} {
		_, err := client.Enqueue(ctx, "work", nil, nil)
		var failure *Error
		if !errors.Is(err, context.Canceled) || !errors.As(err, &failure) || failure.OutcomeUnknown != wasSent {
			t.Errorf("sent: %t, error: %v", wasSent, err)
		}
	}
}

func TestARetryAfterBeyondTheTimeoutEndsTheCall(t *testing.T) {
	client := serve(t, Config{Timeout: time.Hour}, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7200")
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"code": "disk_full", "detail": "the disk is full", "hint": null}`)
	})
	_, err := client.Enqueue(t.Context(), "work", nil, nil)
	if !errors.Is(err, ErrUnavailable) || !errors.Is(err, Code("disk_full")) {
		t.Error(err)
	}
}

func TestAGeneratedKeySaysHowLongItIsRetried(t *testing.T) {
	client := serve(t, Config{Timeout: time.Minute}, func(w http.ResponseWriter, r *http.Request) {
		var millis int64
		var random string
		key := r.Header.Get("Idempotency-Key")
		if _, err := fmt.Sscanf(key, "jobq-auto:%d:60:%s", &millis, &random); err != nil {
			t.Errorf("%s: %v", key, err)
		}
		io.WriteString(w, `{"id": "a", "added": true}`)
	})
	if _, err := client.Enqueue(t.Context(), "work", nil, nil); err != nil {
		t.Error(err)
	}
}
