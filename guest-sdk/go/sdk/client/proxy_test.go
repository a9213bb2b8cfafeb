package client

import (
	"net/http"
	"os"
	"os/exec"
	"testing"
)

func TestOnlyHTTPSUsesAProxy(t *testing.T) {
	const proxy = "http://127.0.0.1:3128"
	// net/http reads the variables only once, so the test needs a process of its own.
	if os.Getenv("JOBQ_TEST_PROXY") == "" {
		command := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		command.Env = []string{"JOBQ_TEST_PROXY=1", "HTTP_PROXY=" + proxy, "HTTPS_PROXY=" + proxy, "NO_PROXY=direct.test"}
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
		return
	}

	for address, isProxied := range map[string]bool{
		"http://jobs.test":    false,
		"https://jobs.test":   true,
		"https://direct.test": false,
		"https://localhost":   false,
	} {
		client, err := New(Config{URL: address})
		if err != nil {
			t.Fatal(err)
		}
		for _, requests := range []*http.Client{client.requests, client.longPolls} {
			chosen, err := requests.Transport.(*http.Transport).Proxy(&http.Request{URL: client.url})
			if err != nil || (chosen != nil) != isProxied {
				t.Errorf("%s: %v, %v", address, chosen, err)
			}
		}
	}
}
