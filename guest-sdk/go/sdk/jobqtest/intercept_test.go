package jobqtest

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"plugin.local/jobq"
)

func TestExchangesAnswerTheDefaultClient(t *testing.T) {
	const url = "https://127.0.0.1:1/plans"
	created := jobq.RecordedResponse{Status: 201, Headers: map[string]string{"location": "/plans/8"}, Body: "created"}
	plan := "large"
	exchange := jobq.Exchange{Method: "POST", URL: url, Body: &plan, Response: created}
	Intercept(t, &jobq.Fake{Exchanges: []jobq.Exchange{exchange}})

	response, err := http.Post(url, "text/plain", strings.NewReader(plan))
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != 201 || response.Header.Get("Location") != "/plans/8" ||
		string(body) != "created" {
		t.Errorf("got %v, %q, %v", response, body, err)
	}
	if _, err := http.Get(url); err == nil || !strings.Contains(err.Error(), "no exchange left for GET") {
		t.Errorf("an unexpected request: got %v", err)
	}
}
