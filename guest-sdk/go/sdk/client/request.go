package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"
)

// request is a call of the HTTP API.
type request struct {
	path string
	// A request with a body is a POST, and changes the queue.
	body           []byte
	idempotencyKey string
	force          bool
	// How long the daemon may hold a long poll.
	wait time.Duration
	// Where the body of a successful response is decoded to.
	response response
}

// response is the body of a successful response.
type response interface {
	// isComplete distinguishes the daemon's response from other JSON, such as a proxy's.
	isComplete() bool
}

const (
	firstPause   = 100 * time.Millisecond
	longestPause = time.Second

	// A server that refuses a body resets the connection if the upload goes on, which can discard its response. So a
	// body of more bytes than this is announced first.
	largeBody = 256 << 10
)

// sendWithRetries repeats a request until it succeeds, is refused, or runs out of time.
func (c *Client) sendWithRetries(ctx context.Context, request request) error {
	deadline := time.Now().Add(request.wait + c.timeout)
	outcomeUnknown := false
	for backoff := firstPause; ; backoff = min(2*backoff, longestPause) {
		// A try that is cut short would only make the outcome unknown.
		timeout := max(time.Until(deadline), request.wait+min(c.timeout, time.Second))
		failure := c.send(ctx, request, timeout)
		if failure == nil {
			return nil
		}
		outcomeUnknown = outcomeUnknown || failure.OutcomeUnknown
		failure.OutcomeUnknown = outcomeUnknown

		isTransient := failure.Is(ErrConnectionFailed) || failure.Is(ErrUnavailable)
		pause := max(backoff/2+rand.N(backoff/2), failure.retryAfter)
		if !isTransient || pause > time.Until(deadline) {
			return failure
		}
		if err := sleep(ctx, pause); err != nil {
			failure.Err = err
			return failure
		}
	}
}

// send sends a request once.
func (c *Client) send(ctx context.Context, request request, timeout time.Duration) *Error {
	if err := ctx.Err(); err != nil {
		return &Error{Code: ErrConnectionFailed, Detail: "the request wasn't sent", Err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var connection connectionTrace
	status, header, body, err := c.exchange(connection.attach(ctx), request)
	if err != nil {
		return c.noResponse(err, request.body != nil && connection.mayHaveSent())
	}
	if status/100 == 2 && json.Unmarshal(body, request.response) == nil && request.response.isComplete() {
		return nil
	}
	failure := c.errorOf(status, header, body)
	// A proxy may have forwarded the request before it gave up, or may have replaced the daemon's response.
	isRefusal := !failure.Is(ErrUnavailable) && !failure.Is(ErrUnexpectedResponse)
	failure.OutcomeUnknown = request.body != nil && !isRefusal
	return failure
}

// exchange returns the status, header and body of the response.
func (c *Client) exchange(ctx context.Context, request request) (int, http.Header, []byte, error) {
	outgoing, err := c.encodeRequest(ctx, request)
	if err != nil {
		return 0, nil, nil, err
	}
	sender := c.requests
	if request.wait > 0 {
		sender = c.longPolls
	}
	incoming, err := sender.Do(outgoing)
	if err != nil {
		return 0, nil, nil, err
	}
	defer incoming.Body.Close()
	body, err := io.ReadAll(incoming.Body)
	return incoming.StatusCode, incoming.Header, body, err
}

func (c *Client) encodeRequest(ctx context.Context, request request) (*http.Request, error) {
	method := http.MethodGet
	query := url.Values{}
	if request.force {
		query.Set("force", "true")
	}
	if request.wait > 0 {
		query.Set("wait", durationText(request.wait))
	}
	if request.body != nil {
		method = http.MethodPost
		deadline, _ := ctx.Deadline()
		query.Set("lock_timeout", durationText(lockTimeout(time.Until(deadline))))
	}
	address := c.url.String() + request.path + "?" + query.Encode()
	outgoing, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(request.body))
	if err != nil {
		return nil, err
	}

	if request.body != nil {
		outgoing.Header.Set("Content-Type", "application/json")
	}
	if len(request.body) > largeBody {
		outgoing.Header.Set("Expect", "100-continue")
	}
	if request.idempotencyKey != "" {
		outgoing.Header.Set("Idempotency-Key", request.idempotencyKey)
	}
	if c.token != "" {
		outgoing.Header.Set("Authorization", "Bearer "+c.token)
	}
	return outgoing, nil
}

// lockTimeout returns a limit that makes the daemon report a held write lock before the request times out. The daemon
// checks it only once a second.
func lockTimeout(timeout time.Duration) time.Duration {
	return max(min(timeout/2, timeout-1500*time.Millisecond), 50*time.Millisecond)
}

func (c *Client) noResponse(cause error, mayHaveWritten bool) *Error {
	failure := &Error{
		Code:           ErrConnectionFailed,
		Detail:         fmt.Sprintf("no response from %s", c),
		Hint:           "is the daemon running, and is that its address (JOBQ_URL)?",
		OutcomeUnknown: mayHaveWritten,
		Err:            cause,
	}
	if errors.Is(cause, context.Canceled) {
		failure.Hint = ""
	}
	if mayHaveWritten && errors.Is(cause, context.DeadlineExceeded) {
		failure.Hint = "does an open transaction, possibly your own, hold SQLite's write lock?"
	}
	return failure
}

// errorOf returns the error for a response that isn't the expected one.
func (c *Client) errorOf(status int, header http.Header, body []byte) *Error {
	failure := &Error{Status: status, Detail: fmt.Sprintf("%s responded with status %d", c, status)}
	if seconds, err := strconv.Atoi(header.Get("Retry-After")); err == nil {
		failure.retryAfter = time.Duration(seconds) * time.Second
	}

	var problem struct {
		Code   Code
		Detail string
		Hint   string
	}
	isProblem := status >= 400 && json.Unmarshal(body, &problem) == nil && problem.Code != "" && problem.Detail != ""
	switch {
	case isProblem:
		failure.Code = problem.Code
		failure.Detail = problem.Detail
		failure.Hint = problem.Hint
	case status == http.StatusRequestEntityTooLarge:
		failure.Code = ErrTooLarge
	case status < 500:
		failure.Code = ErrUnexpectedResponse
		failure.Hint = "this isn't the response of a jobq daemon: use the daemon's own URL"
	default:
		failure.Code = ErrUnavailable
	}
	if status == http.StatusRequestTimeout {
		failure.Code = ErrUnavailable
		failure.Hint = ""
	}
	if failure.Code == ErrDatabaseLocked {
		failure.Hint = "if your own connection holds the lock, end its transaction first, or use EnqueueTx or SignalTx"
	}
	return failure
}

// connectionTrace finds out whether a request has failed before it had a connection.
type connectionTrace struct {
	wanted   atomic.Bool
	obtained atomic.Bool
}

func (trace *connectionTrace) attach(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { trace.wanted.Store(true) },
		GotConn: func(httptrace.GotConnInfo) { trace.obtained.Store(true) },
	})
}

// mayHaveSent is also true for a transport that reports nothing.
func (trace *connectionTrace) mayHaveSent() bool {
	return trace.obtained.Load() || !trace.wanted.Load()
}

func sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-time.After(duration):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
