// Package jobqhttp connects net/http to jobq. It adds 7 MB to the .wasm and 2 million fuel to every attempt, so it is a package
// of its own: without it, a handler calls Context.Send.
package jobqhttp

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"plugin.local/__ident__/jobq"
)

// Client returns a client whose requests go through jobq. An error may be returned by the handler as it is.
func Client(ctx *jobq.Context) *http.Client {
	return &http.Client{Transport: Transport(ctx)}
}

// Transport returns what a client of your own needs: http.Client{Transport: jobqhttp.Transport(ctx)}.
func Transport(ctx *jobq.Context) http.RoundTripper {
	return transport{ctx}
}

// CheckStatus returns an error for a status other than 2xx: a retry for 408, 425, 429 and 5xx, after Retry-After if the response
// has it; fatal for any other. The error contains the start of the body.
func CheckStatus(response *http.Response) error {
	if response.StatusCode >= 200 && response.StatusCode < 300 {
		return nil
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	url := response.Request.URL
	request := fmt.Sprintf("%s %s://%s", response.Request.Method, url.Scheme, url.Host)
	return jobq.CheckStatus(request, response.StatusCode, response.Header.Get, body)
}

type transport struct {
	ctx *jobq.Context
}

// RoundTrip sends one request. It follows no redirects, since http.Client does.
func (transport transport) RoundTrip(request *http.Request) (*http.Response, error) {
	body, err := readAll(request.Body)
	if err != nil {
		return nil, err
	}
	if err := request.Context().Err(); err != nil {
		return nil, err
	}
	sent := jobq.Request{
		Method:       method(request),
		URL:          request.URL.String(),
		Header:       jobq.Header{},
		Body:         body,
		MaxRedirects: new(uint32),
	}
	for name, values := range request.Header {
		sent.Header[strings.ToLower(name)] = values
	}
	// A part of a compressed body couldn't be decoded.
	if request.Header.Get("Range") != "" && request.Header.Get("Accept-Encoding") == "" {
		sent.Header["accept-encoding"] = []string{"identity"}
	}
	if deadline, ok := request.Context().Deadline(); ok {
		sent.Timeout = max(time.Millisecond, deadline.Sub(transport.ctx.Now()))
	}
	received, failure := transport.ctx.RoundTrip(sent)
	if failure != nil {
		return nil, failure
	}
	return response(request, received), nil
}

func method(request *http.Request) string {
	if request.Method == "" {
		return http.MethodGet
	}
	return request.Method
}

func readAll(body io.ReadCloser) ([]byte, error) {
	if body == nil {
		return nil, nil
	}
	defer body.Close()
	return io.ReadAll(body)
}

func response(request *http.Request, received jobq.Response) *http.Response {
	header := http.Header{}
	for name, values := range received.Header {
		header[http.CanonicalHeaderKey(name)] = values
	}
	response := &http.Response{
		Status:        strings.TrimSpace(fmt.Sprintf("%d %s", received.Status, http.StatusText(received.Status))),
		StatusCode:    received.Status,
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        header,
		Body:          io.NopCloser(bytes.NewReader(received.Body)),
		ContentLength: int64(len(received.Body)),
		Request:       request,
	}
	if length, err := strconv.ParseInt(header.Get("Content-Length"), 10, 64); err == nil && method(request) == http.MethodHead {
		response.ContentLength = length
	}
	return response
}
