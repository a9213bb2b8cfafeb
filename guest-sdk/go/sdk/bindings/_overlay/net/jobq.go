package net

import (
	"context"
	"errors"
	"syscall"
	_ "unsafe" // for go:linkname
)

var errNoSockets = errors.New(
	"a jobq handler in Go has no sockets: use net/http with a plain dialer, or run the job in an external worker")

// interceptDial lets the HTTP transport find out what a custom dialer does. It returns nil for any other dial.
//
//go:linkname interceptDial
var interceptDial func(dialer *Dialer, network, address string) Conn

// DialContext fails before it resolves the name, so that the error doesn't blame DNS. This can go when Go can open
// sockets through WASI.
func (d *Dialer) DialContext(_ context.Context, network, address string) (Conn, error) {
	if interceptDial != nil {
		if conn := interceptDial(d, network, address); conn != nil {
			return conn, nil
		}
	}
	return nil, &OpError{Op: "dial", Net: network, Err: errNoSockets}
}

// socket replaces a simulated network, in which connections are refused, datagrams vanish and listeners are
// unreachable. This can go when Go can open sockets through WASI.
func socket(
	context.Context, string, int, int, int, bool, sockaddr, sockaddr,
	func(context.Context, string, string, syscall.RawConn) error,
) (*netFD, error) {
	return nil, errNoSockets
}
