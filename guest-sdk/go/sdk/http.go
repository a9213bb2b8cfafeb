package jobq

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Header maps names in lower case to values.
type Header map[string][]string

// Get returns the first value of a header, or "".
func (header Header) Get(name string) string {
	if values := header[strings.ToLower(name)]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// Request is an HTTP request to an origin that jobq.toml grants to the job type.
type Request struct {
	// Method is GET if it is empty.
	Method string
	URL    string
	Header Header
	Body   []byte
	// Timeout is for the whole exchange. Zero means the rest of the attempt.
	Timeout time.Duration
	// MaxRedirects is the number of redirects to follow: 5 if it is nil, which is also the maximum.
	MaxRedirects *uint32
}

// Response is the response to a Request, of any status, with its complete body.
type Response struct {
	Status int
	Header Header
	// Body is decoded from gzip or brotli, unless the request set its own accept-encoding.
	Body []byte
	// URL is the final URL, after all redirects.
	URL string

	// Method and origin of the request, for errors.
	request string
}

// Send sends a request and waits for the whole response. Any status is a response; see Response.Check.
//
// No other goroutine runs meanwhile. For concurrent requests or streamed bodies, use net/http.
//
// The handler can return the error unchanged: a failed connection or a timeout is retried, and a request that is
// malformed or not granted is fatal.
func (ctx *Context) Send(request Request) (Response, error) {
	if request.Method == "" {
		request.Method = "GET"
	}
	name := request.Method + " " + origin(request.URL)
	response, failure := ctx.RoundTrip(request)
	if failure != nil {
		failure.Request = name
		return Response{}, failure
	}
	response.request = name
	return response, nil
}

// PostJSON sends a value as JSON.
func (ctx *Context) PostJSON(url string, value any, header Header) (Response, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return Response{}, Fatal("failed to write the request as JSON: %v", err)
	}
	withType := Header{"content-type": {"application/json"}}
	for name, values := range header {
		withType[name] = values
	}
	return ctx.Send(Request{Method: "POST", URL: url, Header: withType, Body: body})
}

// Check returns an error for a status other than 2xx: a retry for 408, 425, 429 and 5xx, after Retry-After if the response has
// it; fatal for any other.
func (response Response) Check() error {
	request := response.request
	if request == "" {
		request = "the server"
	}
	return CheckStatus(request, response.Status, response.Header.Get, response.Body)
}

// JSON parses the body as JSON. If that fails, it returns a retryable error.
func (response Response) JSON(into any) error {
	if err := json.Unmarshal(response.Body, into); err != nil {
		return Retry("%s didn't return the expected JSON: %v%s", response.request, err, excerpt(response.Body))
	}
	return nil
}

// CheckStatus is Response.Check for any client; request names the request in the error. With net/http:
//
//	err := jobq.CheckStatus("the billing API", response.StatusCode, response.Header.Get, body)
func CheckStatus(request string, status int, header func(name string) string, body []byte) error {
	if status >= 200 && status < 300 {
		return nil
	}
	target := ""
	if location := header("location"); location != "" && status >= 300 && status < 400 {
		target = ", a redirect to " + location[:endOf(location, "?#")]
	}
	message := fmt.Sprintf("%s answered %d%s%s", request, status, target, excerpt(body))
	delay := retryAfter(header("retry-after"), header("date"))
	switch {
	case status != 408 && status != 425 && status != 429 && (status < 500 || status > 599):
		return statusError{Answer{Kind: KindFatal, Message: message}, status}
	case delay > 0:
		return statusError{Answer{Kind: KindRetryAfter, Message: message, After: delay}, status}
	default:
		return statusError{Answer{Kind: KindRetry, Message: message}, status}
	}
}

// statusError is the Answer to a response, with the status that a StepFailed reports.
type statusError struct {
	Answer
	status int
}

func (err statusError) Unwrap() error   { return err.Answer }
func (err statusError) StatusCode() int { return err.status }

// retryAfter is the delay that a Retry-After asks for, in seconds or as a date; 0 if there is none.
func retryAfter(value, date string) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	until, err := httpDate(value)
	if err != nil {
		return 0
	}
	now, err := httpDate(date)
	if err != nil {
		now = time.Now()
	}
	return max(0, until.Sub(now))
}

func httpDate(text string) (time.Time, error) {
	const imfFixdate = "Mon, 02 Jan 2006 15:04:05 GMT"
	return time.Parse(imfFixdate, text)
}

// HTTPErrorKind says why there is no response.
type HTTPErrorKind uint8

const (
	// HTTPDenied: jobq.toml doesn't grant the request; the message names the line to add.
	HTTPDenied HTTPErrorKind = iota
	// HTTPInvalid: the request is malformed.
	HTTPInvalid
	// HTTPTimedOut: the response wasn't complete in time.
	HTTPTimedOut
	// HTTPTooLarge: the body of the request or response is too large.
	HTTPTooLarge
	// HTTPConnect: there is no connection.
	HTTPConnect
	// HTTPTLS: the server's certificate isn't trusted, or the handshake failed.
	HTTPTLS
	// HTTPBroken: the connection ended early, or the response is malformed.
	HTTPBroken
)

// HTTPError is a request without a response. It names the method and origin of the request, not its path or query.
type HTTPError struct {
	Kind    HTTPErrorKind
	Message string
	Request string
	// Err is the error that net/http would return natively, if there is an equivalent.
	Err error
}

// Unwrap returns Err.
func (err *HTTPError) Unwrap() error { return err.Err }

func (err *HTTPError) Error() string {
	if err.Request == "" {
		return err.Message
	}
	return err.Request + ": " + err.Message
}

// Timeout reports whether the request timed out. It makes an HTTPError a net.Error.
func (err *HTTPError) Timeout() bool { return err.Kind == HTTPTimedOut }

// Temporary reports whether a retry may help.
func (err *HTTPError) Temporary() bool { return err.answer().Kind == KindRetry }

// Is makes a timeout a context.DeadlineExceeded.
func (err *HTTPError) Is(target error) bool {
	return err.Kind == HTTPTimedOut && target == context.DeadlineExceeded
}

func (err *HTTPError) answer() Answer {
	kind := KindRetry
	if err.Kind == HTTPDenied || err.Kind == HTTPInvalid || err.Kind == HTTPTooLarge {
		kind = KindFatal
	}
	return Answer{Kind: kind, Message: err.Error()}
}

// Milliseconds is how many whole milliseconds a request may take; at least 1.
func (request Request) Milliseconds() uint32 {
	return uint32(min(max(1, request.Timeout.Milliseconds()), math.MaxUint32))
}

// origin is the start of a URL, without user and path.
func origin(url string) string {
	scheme, rest, ok := strings.Cut(url, "://")
	if !ok {
		return "an invalid URL"
	}
	rest = rest[:endOf(rest, "/?#")]
	return scheme + "://" + rest[strings.LastIndex(rest, "@")+1:]
}

func endOf(text, marks string) int {
	if end := strings.IndexAny(text, marks); end >= 0 {
		return end
	}
	return len(text)
}

// excerpt is the start of a body in one line, to append to a message.
func excerpt(body []byte) string {
	const limit = 200
	start := body[:min(len(body), 4*limit)]
	line := []rune(strings.Join(strings.Fields(strings.ToValidUTF8(string(start), "�")), " "))
	switch {
	case len(line) == 0:
		return ""
	case len(line) <= limit && len(start) == len(body):
		return "; body: " + string(line)
	default:
		return "; body starts with: " + string(line[:min(len(line), limit)]) + "…"
	}
}
