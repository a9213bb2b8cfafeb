// Package jobqtest connects net/http to a jobq.Fake in native tests. Without it, a test's requests use the real
// network, which suits net/http/httptest.
package jobqtest

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"plugin.local/jobq"
)

// Intercept answers requests from the fake's Exchanges until the test ends. It replaces http.DefaultTransport, so the
// test must not be parallel.
func Intercept(test testing.TB, fake *jobq.Fake) {
	original := http.DefaultTransport
	http.DefaultTransport = Transport(fake)
	test.Cleanup(func() { http.DefaultTransport = original })
}

// Transport answers requests from the fake's Exchanges. Use it for a client that has a transport of its own.
func Transport(fake *jobq.Fake) http.RoundTripper {
	return transport{fake}
}

type transport struct {
	fake *jobq.Fake
}

func (transport transport) RoundTrip(request *http.Request) (*http.Response, error) {
	method := cmp.Or(request.Method, http.MethodGet)
	sent := jobq.Request{Method: method, URL: request.URL.String(), Header: jobq.Header{}}
	for name, values := range request.Header {
		sent.Header[strings.ToLower(name)] = values
	}
	if request.Body != nil {
		defer request.Body.Close()
		var err error
		if sent.Body, err = io.ReadAll(request.Body); err != nil {
			return nil, err
		}
	}
	if err := request.Context().Err(); err != nil {
		return nil, err
	}
	received, failure := transport.fake.RoundTrip(sent)
	if failure != nil {
		return nil, failure
	}
	header := http.Header{}
	for name, values := range received.Header {
		header[http.CanonicalHeaderKey(name)] = values
	}
	return &http.Response{
		Status:        fmt.Sprintf("%d %s", received.Status, http.StatusText(received.Status)),
		StatusCode:    received.Status,
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        header,
		Body:          io.NopCloser(bytes.NewReader(received.Body)),
		ContentLength: int64(len(received.Body)),
		Request:       request,
	}, nil
}
