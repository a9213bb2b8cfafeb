// Package client enqueues, signals and reads jobs from a Go application.
//
// Most methods call the daemon over HTTP. [Client.EnqueueTx] and [Client.SignalTx] write to the queue's tables in the
// application's own transaction instead, so they take effect only if it commits.
package client

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"
)

// Config configures a [Client]. Every field is optional.
type Config struct {
	// URL is the daemon's address. It defaults to $JOBQ_URL, or else to http://127.0.0.1:7440.
	URL string
	// Token is the bearer token, as `jobq token new` prints it. It defaults to $JOBQ_TOKEN.
	Token string
	// Timeout is how long a request may take, including its retries. It defaults to 30 seconds. A context can end
	// the call earlier.
	Timeout time.Duration
	// Transport sends the requests. Set it for your own TLS settings or instrumentation.
	Transport http.RoundTripper
	// Table is `queue.table` in jobq.toml, which transactions need. It defaults to "jobs".
	Table string
	// Schema is `queue.schema` in jobq.toml, which transactions on PostgreSQL need. It defaults to "jobq".
	Schema string
}

// Client is a client for one queue. It is safe for concurrent use, and keeps connections open, so create only one.
type Client struct {
	url     *url.URL
	token   string
	timeout time.Duration
	table   string
	schema  string

	requests *http.Client
	// Long polls have their own connections, so that other requests don't queue behind them.
	longPolls *http.Client
}

// A burst of requests queues for this many connections, well below the daemon's limit.
const maxConnections = 64

var (
	validToken      = regexp.MustCompile(`^[!-~]*$`)
	validIdentifier = regexp.MustCompile(`^\w{1,48}$`)
)

// New returns a client. It fails if the configuration is invalid, and doesn't contact the daemon.
func New(config Config) (*Client, error) {
	address, err := parseURL(cmp.Or(config.URL, os.Getenv("JOBQ_URL"), "http://127.0.0.1:7440"))
	if err != nil {
		return nil, err
	}
	client := &Client{
		url:       address,
		token:     cmp.Or(config.Token, os.Getenv("JOBQ_TOKEN")),
		timeout:   cmp.Or(config.Timeout, 30*time.Second),
		table:     cmp.Or(config.Table, "jobs"),
		schema:    cmp.Or(config.Schema, "jobq"),
		requests:  newHTTPClient(config.Transport, maxConnections),
		longPolls: newHTTPClient(config.Transport, 0),
	}
	switch {
	case !validToken.MatchString(client.token):
		return nil, invalid("the token has a space or a line break: expected it as `jobq token new` prints it")
	case client.timeout < 0:
		return nil, invalid("Timeout is %v: expected a positive duration", client.timeout)
	case !validIdentifier.MatchString(client.table):
		return nil, invalid("Table is %q: expected 1 to 48 letters, digits and _", client.table)
	case !validIdentifier.MatchString(client.schema):
		return nil, invalid("Schema is %q: expected 1 to 48 letters, digits and _", client.schema)
	}
	return client, nil
}

// parseURL doesn't quote the text in its error, because it may contain a password.
func parseURL(text string) (*url.URL, error) {
	address, err := url.Parse(strings.TrimRight(text, "/"))
	isHTTP := err == nil && (address.Scheme == "http" || address.Scheme == "https")
	if !isHTTP || address.Host == "" || strings.ContainsAny(text, "?#") {
		return nil, invalid("the daemon's URL (JOBQ_URL) is not valid: expected one such as http://127.0.0.1:7440")
	}
	return address, nil
}

// newHTTPClient returns a client that follows no redirects. A limit of zero allows any number of connections.
func newHTTPClient(transport http.RoundTripper, connectionLimit int) *http.Client {
	if transport == nil {
		transport = &http.Transport{
			Proxy:                 proxyFor,
			MaxConnsPerHost:       connectionLimit,
			MaxIdleConnsPerHost:   maxConnections,
			IdleConnTimeout:       time.Minute,
			ExpectContinueTimeout: time.Second,
		}
	}
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// proxyFor returns the proxy in HTTPS_PROXY if the daemon uses TLS. Plain HTTP never uses a proxy, which could read the
// token.
func proxyFor(request *http.Request) (*url.URL, error) {
	if request.URL.Scheme != "https" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(request)
}

// String returns the daemon's origin, so that printing a client doesn't reveal its token.
func (c *Client) String() string {
	return fmt.Sprintf("%s://%s", c.url.Scheme, c.url.Host)
}
