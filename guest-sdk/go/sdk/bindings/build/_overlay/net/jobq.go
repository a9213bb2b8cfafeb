package net

import (
	"context"
	_ "unsafe" // for go:linkname
)

// interceptDial lets the HTTP transport find out what a custom dialer does. It returns nil for any other dial.
//
//go:linkname interceptDial
var interceptDial func(dialer *Dialer, network, address string) Conn

// DialContext makes no connection for an HTTP request, because the host does. This can go when net/http supports
// wasi:http.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (Conn, error) {
	if interceptDial != nil {
		if conn := interceptDial(d, network, address); conn != nil {
			return conn, nil
		}
	}
	return d.originalDialContext(ctx, network, address)
}
