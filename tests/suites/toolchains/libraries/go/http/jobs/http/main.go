// Uses net/http, net and crypto/tls as a program or a library would.
package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"plugin.local/jobq"
)

type Payload struct {
	Check   string
	Servers Servers
	Run     string
}

type Servers struct {
	Httpbin, Probe, Untrusted, Refused, Denied, Echo string
	EchoPlain                                        string `json:"echo_plain"`
	HttpbinPlain                                     string `json:"httpbin_plain"`
	ProbePlain                                       string `json:"probe_plain"`
}

type check func(*jobq.Context, Payload) any

type object = map[string]any

func main() { jobq.Handle(handle) }

func handle(ctx *jobq.Context, payload Payload) (any, error) {
	for _, checks := range []map[string]check{requests, failures, limits, settings, sockets} {
		if check, found := checks[payload.Check]; found {
			result := check(ctx, payload)
			err, _ := result.(error)
			return result, err
		}
	}
	return nil, jobq.Fatal("no such check")
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

// decoded returns the JSON body of a successful response.
func decoded(response *http.Response, err error) (body object) {
	defer must(response, err).Body.Close()
	if response.StatusCode != http.StatusOK {
		panic(response.Status)
	}
	must(0, json.NewDecoder(response.Body).Decode(&body))
	return body
}

// digest describes the body of a response as the probe describes an upload.
func digest(response *http.Response, err error) object {
	defer must(response, err).Body.Close()
	hash := sha256.New()
	size := must(io.Copy(hash, response.Body))
	return object{"bytes": size, "sha256": fmt.Sprintf("%x", hash.Sum(nil))}
}

// readError returns the error of a request or of its body.
func readError(response *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return errorOf(io.Copy(io.Discard, response.Body))
}
