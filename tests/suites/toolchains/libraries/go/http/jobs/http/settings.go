package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/url"
	"syscall"
	"time"

	"plugin.local/jobq"
)

func getWith(transport *http.Transport, p Payload) (*http.Response, error) {
	return (&http.Client{Transport: transport}).Get(p.Servers.Httpbin + "/get")
}

// refuses is a check that must fail because of the transport's settings.
func refuses(transport *http.Transport) check {
	return func(_ *jobq.Context, p Payload) any { return readError(getWith(transport, p)) }
}

func dialing(dial func(address string) (net.Conn, error)) *http.Transport {
	return &http.Transport{
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) { return dial(address) },
	}
}

var settings = map[string]check{
	"own_transports": func(_ *jobq.Context, p Payload) any {
		cloned := http.DefaultTransport.(*http.Transport).Clone()
		cloned.TLSClientConfig.MinVersion = tls.VersionTLS12
		var echoes []any
		for _, transport := range []*http.Transport{
			{},
			cloned,
			{DisableCompression: true},
			{Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext},
			{Dial: (&net.Dialer{KeepAlive: time.Minute}).Dial},
			dialing(func(address string) (net.Conn, error) {
				return cloned.DialContext(context.TODO(), "tcp", address)
			}),
		} {
			echoes = append(echoes, decoded(getWith(transport, p)))
		}
		return echoes
	},
	"max_conns_per_host": func(_ *jobq.Context, p Payload) any {
		client := http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
		first := must(client.Get(p.Servers.ProbePlain + "/hang?body"))
		impatient := client
		impatient.Timeout = 100 * time.Millisecond
		blocked := readError(impatient.Get(downloadURL(p, 1)))
		first.Body.Close()
		return []any{blocked != nil, digest(client.Get(downloadURL(p, 1)))}
	},
	"blocking_dialer": refuses(dialing(func(string) (net.Conn, error) { return nil, errors.New("on the blocklist") })),
	"unix_dialer":     refuses(dialing(func(string) (net.Conn, error) { return net.Dial("unix", "/run/api.sock") })),
	"wrapping_dialer": refuses(dialing(func(address string) (net.Conn, error) {
		conn, err := net.Dial("tcp", address)
		return struct{ net.Conn }{conn}, err
	})),
	"controlling_dialer": refuses(&http.Transport{
		DialContext: (&net.Dialer{Control: func(_, _ string, _ syscall.RawConn) error { return nil }}).DialContext,
	}),
	"unverified_tls":     refuses(&http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}),
	"own_authorities":    refuses(&http.Transport{TLSClientConfig: &tls.Config{RootCAs: x509.NewCertPool()}}),
	"client_certificate": refuses(&http.Transport{TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{{}}}}),
	"proxy":              refuses(&http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy:3128"})}),
	"other_host": func(_ *jobq.Context, p Payload) any {
		request := must(http.NewRequest("GET", p.Servers.Httpbin, nil))
		request.Host = "other.example"
		return readError(http.DefaultClient.Do(request))
	},
}
