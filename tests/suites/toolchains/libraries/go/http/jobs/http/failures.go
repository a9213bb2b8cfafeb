package main

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing/iotest"
	"time"

	"plugin.local/jobq"
)

var errSource = errors.New("the source has failed")

// classify returns what retry logic can find out about an error.
func classify(err error) object {
	timeout, isNetError := errors.AsType[net.Error](err)
	_, isCertificateError := errors.AsType[*tls.CertificateVerificationError](err)
	return object{
		"failed":      err != nil,
		"timeout":     isNetError && timeout.Timeout(),
		"deadline":    errors.Is(err, context.DeadlineExceeded),
		"cancelled":   errors.Is(err, context.Canceled),
		"refused":     errors.Is(err, syscall.ECONNREFUSED),
		"truncated":   errors.Is(err, io.ErrUnexpectedEOF),
		"source":      errors.Is(err, errSource),
		"certificate": isCertificateError,
	}
}

// wrapped hides the type of a transport from http.Client, which then cancels requests in another way.
type wrapped struct{ http.RoundTripper }

var failures = map[string]check{
	"connection_errors": func(_ *jobq.Context, p Payload) any {
		return []any{
			classify(readError(http.Get(p.Servers.Refused))),
			classify(readError(http.Get(p.Servers.Untrusted))),
			classify(readError(http.Get(p.Servers.Probe + "/truncated"))),
			classify(readError(http.Get(p.Servers.Probe + "/truncated?chunked"))),
		}
	},
	"timeouts": func(_ *jobq.Context, p Payload) any {
		const timeout = 300 * time.Millisecond
		var errs []any
		for _, transport := range []http.RoundTripper{nil, wrapped{http.DefaultTransport}} {
			for _, path := range []string{"/hang", "/hang?body"} {
				client := http.Client{Transport: transport, Timeout: timeout}
				errs = append(errs, classify(readError(client.Get(p.Servers.ProbePlain + path)))["timeout"])
			}
		}
		client := http.Client{Transport: &http.Transport{ResponseHeaderTimeout: timeout}}
		return append(errs, classify(readError(client.Get(p.Servers.ProbePlain+"/hang"))))
	},
	"cancellation": func(job *jobq.Context, p Payload) any {
		get := func(ctx context.Context, path string) (*http.Response, error) {
			return http.DefaultClient.Do(must(http.NewRequestWithContext(ctx, "GET", p.Servers.Probe+path, nil)))
		}
		expiring, stop := context.WithTimeout(job, 100*time.Millisecond)
		defer stop()
		cancellable, cancel := context.WithCancel(job)
		response := must(get(cancellable, "/hang?body"))
		time.AfterFunc(50*time.Millisecond, cancel)
		return []any{
			classify(readError(get(expiring, "/hang"))),
			classify(readError(response, nil)),
			classify(readError(get(cancellable, "/download/1"))),
		}
	},
	"close_during_read": func(_ *jobq.Context, p Payload) any {
		response := must(http.Get(p.Servers.ProbePlain + "/hang?body"))
		time.AfterFunc(50*time.Millisecond, func() { response.Body.Close() })
		return []any{errorOf(io.ReadAll(response.Body)) != nil, errorOf(response.Body.Read(make([]byte, 1))).Error()}
	},
	"bad_uploads": func(_ *jobq.Context, p Payload) any {
		post := func(body io.Reader, length int64) error {
			request := must(http.NewRequest("POST", p.Servers.Probe+"/upload", body))
			request.ContentLength = length
			return readError(http.DefaultClient.Do(request))
		}
		return []any{
			classify(post(io.MultiReader(strings.NewReader("text"), iotest.ErrReader(errSource)), -1)),
			strings.HasSuffix(post(strings.NewReader("text"), 5).Error(), "ContentLength=5 with Body length 4"),
			strings.HasSuffix(post(strings.NewReader("text"), 3).Error(), "ContentLength=3 with Body length 4"),
		}
	},
	"invalid_requests": func(_ *jobq.Context, p Payload) any {
		request := must(http.NewRequest("GET", p.Servers.Probe, nil))
		request.Header.Set("X-Injected", "a\r\nb")
		return []string{errorOf(http.DefaultClient.Do(request)).Error(), errorOf(http.Get("ftp://127.0.0.1:1")).Error()}
	},
	"denied": func(_ *jobq.Context, p Payload) any {
		return readError(http.Post(p.Servers.Denied, "text/plain", strings.NewReader("text")))
	},
	"too_large": func(_ *jobq.Context, p Payload) any {
		return readError(http.Get(p.Servers.ProbePlain + "/download/20000000?chunked"))
	},
}
