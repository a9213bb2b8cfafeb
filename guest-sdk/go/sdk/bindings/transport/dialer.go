//go:build wasip1

package transport

import (
	"net"
	"sync"
	"time"
	_ "unsafe" // for go:linkname
)

const usePlainDialer = "jobq makes the connection and blocks private addresses; " +
	"use a plain net.Dialer, or an external worker"

//go:linkname interceptDial net.interceptDial
var interceptDial func(dialer *net.Dialer, network, address string) net.Conn

// expected counts the calls of checkDialer that are in progress, by address.
var expected struct {
	sync.Mutex
	dials map[string]int
}

// checkDialer returns the time limit for connecting, or zero for the host's default.
//
// Most libraries set a dialer only for its timeouts, but a dialer can also block addresses or connect elsewhere. To
// tell these apart, checkDialer calls it and accepts only an unchanged connection from a plain net.Dialer to the URL's
// address.
func (r route) checkDialer() (time.Duration, error) {
	if r.transport.DialContext == nil && r.transport.Dial == nil {
		return 0, nil
	}
	conn, err := r.dial()
	if err != nil {
		return 0, err
	}
	if conn != nil {
		defer conn.Close()
	}
	dialed, isUnchanged := conn.(*placeholder)
	if !isUnchanged {
		return 0, unsupported("a dialer that wraps or replaces the connection", usePlainDialer)
	}
	dialer := dialed.dialer
	if dialer.Control != nil || dialer.ControlContext != nil || dialer.LocalAddr != nil ||
		dialer.Resolver != nil && dialer.Resolver.Dial != nil {
		return 0, unsupported("a net.Dialer with Control, LocalAddr or a custom Resolver", usePlainDialer)
	}
	if dialer.Timeout <= 0 {
		return 0, nil
	}
	return dialer.Timeout + r.transport.TLSHandshakeTimeout, nil
}

// dial calls the transport's dialer. Meanwhile, dialing the route's address succeeds with a placeholder.
func (r route) dial() (net.Conn, error) {
	expect(r.address, 1)
	defer expect(r.address, -1)
	if r.transport.DialContext != nil {
		return r.transport.DialContext(r.ctx, "tcp", r.address)
	}
	return r.transport.Dial("tcp", r.address)
}

func expect(address string, change int) {
	expected.Lock()
	defer expected.Unlock()
	// Not in init, because packages that are initialised earlier may send requests.
	if expected.dials == nil {
		expected.dials, interceptDial = map[string]int{}, intercept
	}
	expected.dials[address] += change
}

func intercept(dialer *net.Dialer, network, address string) net.Conn {
	expected.Lock()
	defer expected.Unlock()
	if expected.dials[address] == 0 || network != "tcp" && network != "tcp4" && network != "tcp6" {
		return nil
	}
	return &placeholder{dialer: dialer}
}

// A placeholder records a dial. It carries no data.
type placeholder struct {
	net.TCPConn
	dialer *net.Dialer
}

func (*placeholder) Read([]byte) (int, error) {
	return 0, unsupported("a dialer that uses the connection", usePlainDialer)
}

func (conn *placeholder) Write([]byte) (int, error) { return conn.Read(nil) }

func (*placeholder) LocalAddr() net.Addr  { return &net.TCPAddr{} }
func (*placeholder) RemoteAddr() net.Addr { return &net.TCPAddr{} }
