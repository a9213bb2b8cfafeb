// This file replaces a simulated network, in which connections are refused, datagrams vanish and listeners are
// unreachable. It can go when Go can open sockets through WASI.

package net

import (
	"context"
	"errors"
	"internal/poll"
	"net/netip"
	"os"
	"syscall"
	"time"
	_ "unsafe" // for go:linkname
)

// hostConn is a TCP connection. bindings/sockets declares the same type.
type hostConn = interface {
	Read([]byte) (int, error)
	Write([]byte) (int, error)
	Close() error
	CloseRead() error
	CloseWrite() error
	LocalAddr() netip.AddrPort
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
	SetKeepAlive(bool) error
	SetKeepAliveIdle(time.Duration) error
	SetKeepAliveInterval(time.Duration) error
	SetKeepAliveCount(int) error
}

// hostConnect is implemented in bindings/sockets.
//
//go:linkname hostConnect
func hostConnect(ctx context.Context, remote netip.AddrPort) (hostConn, error)

// An unsupportedError says what the sandbox lacks.
type unsupportedError string

func (err unsupportedError) Error() string { return string(err) }
func (unsupportedError) Unwrap() error     { return errors.ErrUnsupported }

const (
	errOnlyTCP   = unsupportedError("a jobq handler has only TCP sockets: use TCP, or run the job in an external worker")
	errListening = unsupportedError("a jobq handler can't listen: it can only make outgoing connections")
	errBinding   = unsupportedError("a jobq handler can't choose its local address: remove it from the dialer")
)

func socket(
	ctx context.Context, network string, family, sotype, _ int, _ bool, laddr, raddr sockaddr,
	control func(context.Context, string, string, syscall.RawConn) error,
) (*netFD, error) {
	remote, isTCP := raddr.(*TCPAddr)
	local, _ := laddr.(*TCPAddr)
	switch {
	case raddr == nil:
		return nil, errListening
	case !isTCP:
		return nil, errOnlyTCP
	case local != nil && (local.Port != 0 || !local.isWildcard()):
		return nil, errBinding
	}

	// The socket has no descriptor, so any use of a RawConn's descriptor fails with EBADF.
	fd := &netFD{pfd: poll.FD{Sysfd: -1}, family: family, sotype: sotype, net: network}
	if control != nil {
		if err := control(ctx, tcpNetwork(family), remote.String(), newRawConn(fd)); err != nil {
			return nil, err
		}
	}
	conn, err := hostConnect(ctx, destination(remote))
	if err != nil && err == ctx.Err() {
		return nil, mapErr(err)
	}
	if err != nil {
		return nil, err
	}
	fd.fakeNetFD = &fakeNetFD{hostConn: conn}
	fd.isConnected = true
	fd.setAddr(TCPAddrFromAddrPort(conn.LocalAddr()), TCPAddrFromAddrPort(destination(remote)))
	return fd, nil
}

func tcpNetwork(family int) string {
	if family == syscall.AF_INET {
		return "tcp4"
	}
	return "tcp6"
}

// destination returns the address to connect to. As on other systems, one without a host means this machine.
func destination(remote *TCPAddr) netip.AddrPort {
	address := remote.AddrPort().Addr().Unmap()
	if address == netip.IPv6Unspecified() {
		address = netip.IPv6Loopback()
	} else if remote.isWildcard() {
		address = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.AddrPortFrom(address, uint16(remote.Port))
}

// fakeNetFD is what netFD passes its calls to.
type fakeNetFD struct {
	hostConn
	otherSockets
}

// otherSockets has the methods of listeners and datagram sockets, which socket never creates.
type otherSockets interface {
	accept(Addr) (*netFD, error)
	readFrom([]byte) (int, syscall.Sockaddr, error)
	readFromInet4([]byte, *syscall.SockaddrInet4) (int, error)
	readFromInet6([]byte, *syscall.SockaddrInet6) (int, error)
	readMsg([]byte, []byte, int) (int, int, int, syscall.Sockaddr, error)
	readMsgInet4([]byte, []byte, int, *syscall.SockaddrInet4) (int, int, int, error)
	readMsgInet6([]byte, []byte, int, *syscall.SockaddrInet6) (int, int, int, error)
	writeMsg([]byte, []byte, syscall.Sockaddr) (int, int, error)
	writeMsgInet4([]byte, []byte, *syscall.SockaddrInet4) (int, int, error)
	writeMsgInet6([]byte, []byte, *syscall.SockaddrInet6) (int, int, error)
	writeTo([]byte, syscall.Sockaddr) (int, error)
	writeToInet4([]byte, *syscall.SockaddrInet4) (int, error)
	writeToInet6([]byte, *syscall.SockaddrInet6) (int, error)
}

func (fd *fakeNetFD) closeRead() error  { return fd.CloseRead() }
func (fd *fakeNetFD) closeWrite() error { return fd.CloseWrite() }

func (fd *fakeNetFD) SetDeadline(deadline time.Time) error {
	if err := fd.SetReadDeadline(deadline); err != nil {
		return err
	}
	return fd.SetWriteDeadline(deadline)
}

func (*fakeNetFD) dup() (*os.File, error) { return nil, syscall.ENOTSUP }
func (*fakeNetFD) setLinger(int) error    { return syscall.ENOPROTOOPT }

// The sizes of the buffers are hints on every system. The host sizes its own.

func (*fakeNetFD) setReadBuffer(int) error  { return nil }
func (*fakeNetFD) setWriteBuffer(int) error { return nil }

func sysSocket(int, int, int) (int, error) { return 0, syscall.ENOSYS }
