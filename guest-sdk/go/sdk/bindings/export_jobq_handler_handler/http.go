//go:build wasip1

package export_jobq_handler_handler

import (
	"fmt"
	"slices"
	"strings"

	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	"plugin.local/jobq/bindings/jobq_handler_http"
	. "plugin.local/jobq/bindings/wit/types"
)

func (attempt) RoundTrip(request jobq.Request) (jobq.Response, *jobq.HTTPError) {
	sent := jobq_handler_http.Request{
		Method:       request.Method,
		Url:          request.URL,
		Headers:      headers(request.Header),
		Body:         None[[]uint8](),
		TimeoutMs:    None[uint32](),
		MaxRedirects: None[uint32](),
	}
	if request.Body != nil {
		sent.Body = Some(request.Body)
	}
	if request.Timeout > 0 {
		sent.TimeoutMs = Some(request.Milliseconds())
	}
	if request.MaxRedirects != nil {
		sent.MaxRedirects = Some(*request.MaxRedirects)
	}
	answer := hostcall.Receive(func() Result[jobq_handler_http.Response, jobq_handler_http.HttpError] {
		return jobq_handler_http.Send(sent)
	})
	if answer.IsErr() {
		return jobq.Response{}, httpError(answer.Err(), request)
	}
	received := answer.Ok()
	response := jobq.Response{Status: int(received.Status), Header: jobq.Header{}, Body: received.Body, URL: received.Url}
	for _, header := range received.Headers {
		response.Header[header.F0] = append(response.Header[header.F0], header.F1)
	}
	return response, nil
}

// headers are in the order of their names, so that equal requests are equal.
func headers(header jobq.Header) []Tuple2[string, string] {
	list := []Tuple2[string, string]{}
	for name, values := range header {
		for _, value := range values {
			list = append(list, Tuple2[string, string]{F0: name, F1: value})
		}
	}
	slices.SortStableFunc(list, func(a, b Tuple2[string, string]) int { return strings.Compare(a.F0, b.F0) })
	return list
}

func httpError(failure jobq_handler_http.HttpError, request jobq.Request) *jobq.HTTPError {
	switch failure.Tag() {
	case jobq_handler_http.HttpError_Denied:
		return &jobq.HTTPError{Kind: jobq.HTTPDenied, Message: failure.Denied()}
	case jobq_handler_http.HttpError_Invalid:
		return &jobq.HTTPError{Kind: jobq.HTTPInvalid, Message: failure.Invalid()}
	case jobq_handler_http.HttpError_TimedOut:
		message := "no complete response in time"
		if request.Timeout > 0 {
			message = fmt.Sprintf("no complete response within %d ms", request.Milliseconds())
		}
		return &jobq.HTTPError{Kind: jobq.HTTPTimedOut, Message: message}
	case jobq_handler_http.HttpError_TooLarge:
		message := fmt.Sprintf("the body is longer than %d bytes", failure.TooLarge())
		return &jobq.HTTPError{Kind: jobq.HTTPTooLarge, Message: message}
	case jobq_handler_http.HttpError_Connect:
		return &jobq.HTTPError{Kind: jobq.HTTPConnect, Message: "failed to connect: " + failure.Connect()}
	case jobq_handler_http.HttpError_Tls:
		return &jobq.HTTPError{Kind: jobq.HTTPTLS, Message: "TLS failed: " + failure.Tls()}
	default:
		return &jobq.HTTPError{Kind: jobq.HTTPBroken, Message: "invalid response: " + failure.Broken()}
	}
}
