package http

import (
	"context"
	"net"
	"net/url"
	_ "unsafe" // for go:linkname
)

// hostRoute is implemented in bindings/transport.
//
//go:linkname hostRoute
func hostRoute(ctx context.Context, t *Transport, proxy *url.URL, address string) RoundTripper

// getConn hands a validated request to the host, in the way that the original hands one to HTTP/2. The original
// needs a socket. This can go when net/http supports wasi:http.
func (t *Transport) getConn(request *transportRequest, method connectMethod) (*persistConn, error) {
	return &persistConn{t: t, alt: hostRoute(request.ctx, t, method.proxyURL, method.targetAddr)}, nil
}

// defaultTransportDialContext gives DefaultTransport a dialer, as on other systems. Libraries wrap that dialer, and
// would call nil. This can go when the original returns a dialer on wasip1.
func defaultTransportDialContext(dialer *net.Dialer) func(context.Context, string, string) (net.Conn, error) {
	return dialer.DialContext
}
