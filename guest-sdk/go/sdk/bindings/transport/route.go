//go:build wasip1

// Package transport sends the requests of every http.Transport through wasi:http.
//
// net/http still validates requests, follows redirects and keeps cookies. Where it would open a connection, the overlay
// calls hostRoute. The host resolves names, pools connections and speaks TLS.
package transport

import (
	"context"
	"net/http"
	"net/url"
	"time"
	_ "unsafe" // for go:linkname

	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	"plugin.local/jobq/bindings/poller"
	wasi "plugin.local/jobq/bindings/wasi_http_types"
)

// A route takes the place of a connection for one request.
type route struct {
	// ctx ends when the request is cancelled in any way, and when RoundTrip returns.
	ctx       context.Context
	transport *http.Transport
	// proxy is the one that the transport has chosen, or nil.
	proxy *url.URL
	// address is the host and port of the URL, in ASCII.
	address string
}

//go:linkname hostRoute net/http.hostRoute
func hostRoute(ctx context.Context, transport *http.Transport, proxy *url.URL, address string) http.RoundTripper {
	return route{ctx, transport, proxy, address}
}

// RoundTrip returns once the head of the response has arrived. If it fails, net/http closes the request's body.
func (r route) RoundTrip(request *http.Request) (*http.Response, error) {
	if err := r.checkSettings(request); err != nil {
		return nil, err
	}
	connectTimeout, err := r.checkDialer()
	if err != nil {
		return nil, err
	}
	outgoing, err := r.prepare(request, connectTimeout)
	if err != nil {
		return nil, err
	}
	release, err := r.acquireSlot()
	if err != nil {
		return nil, err
	}
	incoming, err := r.exchange(outgoing)
	if err != nil {
		release()
		return nil, err
	}
	return newResponse(outgoing, incoming, release), nil
}

// exchange sends the request, uploads its body in the background and waits for the head of the response.
func (r route) exchange(request *outgoingRequest) (*wasi.IncomingResponse, error) {
	future, body, err := request.start(r.ctx)
	if err != nil {
		return nil, err
	}
	defer future.Drop()
	ctx, cancel := context.WithCancelCause(r.ctx)
	defer cancel(nil)
	go func() {
		if err := upload(request, body); err != nil {
			cancel(err)
		} else {
			cancel(r.awaitHeaderTimeout(ctx))
		}
	}()

	responded := poller.NewEvent(future.Subscribe())
	defer responded.Close()
	// An aborted upload also fails the response, but its own error says more.
	if !responded.Wait(ctx.Done()) || ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	result := hostcall.Receive(future.Get).Some().Ok()
	if result.IsErr() {
		return nil, hostError(result.Err(), request.origin)
	}
	return result.Ok(), nil
}

// awaitHeaderTimeout returns an error once the transport's ResponseHeaderTimeout has passed, or nil if ctx ends first.
func (r route) awaitHeaderTimeout(ctx context.Context) error {
	var expired <-chan time.Time
	if timeout := r.transport.ResponseHeaderTimeout; timeout > 0 {
		expired = time.After(timeout)
	}
	select {
	case <-expired:
		return &jobq.HTTPError{Kind: jobq.HTTPTimedOut, Message: "net/http: timeout awaiting response headers"}
	case <-ctx.Done():
		return nil
	}
}
