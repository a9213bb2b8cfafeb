package jobqhttp

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"plugin.local/__ident__/jobq"
)

func answering(method, url string, response jobq.RecordedResponse) *jobq.Fake {
	return &jobq.Fake{Exchanges: []jobq.Exchange{{Method: method, URL: url, Response: response}}}
}

func TestAClientSendsThroughTheHost(t *testing.T) {
	created := jobq.RecordedResponse{Status: 201, Headers: map[string]string{"x-id": "7"}, Body: "made"}
	fake := answering("POST", "https://api.example.com/things?a=b", created)
	client := Client(fake.Context())
	client.Timeout = time.Second
	response, err := client.Post("https://api.example.com/things?a=b", "text/plain", strings.NewReader("a thing"))
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(response.Body)
	if response.Status != "201 Created" || response.Header.Get("X-Id") != "7" || string(body) != "made" || CheckStatus(response) != nil {
		t.Errorf("got %v %q", response, body)
	}
	sent := fake.Requests[0]
	if string(sent.Body) != "a thing" || sent.Header.Get("content-type") != "text/plain" || sent.Timeout > time.Second || *sent.MaxRedirects != 0 {
		t.Errorf("sent %v", sent)
	}
}

func TestAClientFollowsRedirectsItself(t *testing.T) {
	fake := answering("GET", "https://api.example.com/old", jobq.RecordedResponse{Status: 302, Headers: map[string]string{"location": "/new"}})
	fake.Exchanges = append(fake.Exchanges, jobq.Exchange{Method: "GET", URL: "https://api.example.com/new", Response: jobq.RecordedResponse{Status: 200}})
	response, err := Client(fake.Context()).Get("https://api.example.com/old")
	if err != nil || response.Request.URL.Path != "/new" {
		t.Errorf("got %v, %v", response, err)
	}
}

func TestTheDeadlineOfARequestIsItsTimeout(t *testing.T) {
	fake := &jobq.Fake{Left: 3 * time.Second, Exchanges: []jobq.Exchange{{Method: "GET", URL: "https://api.example.com/", Error: "timed-out"}}}
	attempt := fake.Context()
	request, _ := http.NewRequestWithContext(attempt, "GET", "https://api.example.com/", nil)
	_, err := Client(attempt).Do(request)
	if !errors.Is(err, context.DeadlineExceeded) || jobq.AnswerOf(err).Kind != jobq.KindRetry {
		t.Errorf("got %v", err)
	}
	if timeout := fake.Requests[0].Timeout; timeout > 3*time.Second || timeout < 2*time.Second {
		t.Errorf("the timeout was %v", timeout)
	}
}

func TestACancelledContextSendsNothing(t *testing.T) {
	fake := &jobq.Fake{Cancelled: true}
	attempt := fake.Context()
	request, _ := http.NewRequestWithContext(attempt, "GET", "https://api.example.com/", nil)
	if _, err := Client(attempt).Do(request); !errors.Is(err, context.Canceled) || len(fake.Requests) != 0 {
		t.Errorf("got %v, %v", err, fake.Requests)
	}
}

func TestAnErrorOfTheClientDecidesTheAnswer(t *testing.T) {
	fake := answering("GET", "https://api.example.com/", jobq.RecordedResponse{Status: 503, Headers: map[string]string{"retry-after": "9"}, Body: "busy"})
	client := Client(fake.Context())
	response, err := client.Get("https://api.example.com/")
	if err != nil {
		t.Fatal(err)
	}
	want := jobq.Answer{Kind: jobq.KindRetryAfter, Message: "GET https://api.example.com answered 503; body: busy", After: 9 * time.Second}
	if got := jobq.AnswerOf(CheckStatus(response)); got != want {
		t.Errorf("got %#v", got)
	}
	if _, err := client.Get("https://api.example.com/"); jobq.AnswerOf(err).Kind != jobq.KindFatal {
		t.Errorf("a request that isn't granted: %v", err)
	}
}

func TestARangeIsNotCompressed(t *testing.T) {
	fake := answering("GET", "https://api.example.com/", jobq.RecordedResponse{Status: 206})
	attempt := fake.Context()
	request, _ := http.NewRequestWithContext(attempt, "GET", "https://api.example.com/", nil)
	request.Header.Set("Range", "bytes=0-9")
	if _, err := Client(attempt).Do(request); err != nil || fake.Requests[0].Header.Get("accept-encoding") != "identity" {
		t.Errorf("got %v, sent %v", err, fake.Requests[0])
	}
}
