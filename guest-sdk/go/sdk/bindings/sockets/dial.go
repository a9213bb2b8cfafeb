//go:build wasip1

// Package sockets connects the package net to wasi:sockets, and crypto/x509 to the host's certificate authorities.
//
// The overlay calls these functions through go:linkname, possibly before this package is initialised. It therefore has
// no variables.
package sockets

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"syscall"
	_ "unsafe" // for go:linkname

	"plugin.local/jobq/bindings/hostcall"
	"plugin.local/jobq/bindings/jobq_handler_tls"
	"plugin.local/jobq/bindings/poller"
	"plugin.local/jobq/bindings/wasi_sockets_instance_network"
	"plugin.local/jobq/bindings/wasi_sockets_ip_name_lookup"
	wasi "plugin.local/jobq/bindings/wasi_sockets_network"
	tcp "plugin.local/jobq/bindings/wasi_sockets_tcp"
	"plugin.local/jobq/bindings/wasi_sockets_tcp_create_socket"
)

// lookup returns the addresses of a granted host, or none if the name doesn't exist.
//
//go:linkname lookup net.hostLookup
func lookup(ctx context.Context, name string) ([]netip.Addr, error) {
	network := wasi_sockets_instance_network.InstanceNetwork()
	defer network.Drop()
	started := wasi_sockets_ip_name_lookup.ResolveAddresses(network, hostcall.Text(name))
	if started.IsErr() {
		return nil, lookupError(started.Err(), name)
	}
	stream := started.Ok()
	defer stream.Drop()
	answered := poller.NewEvent(stream.Subscribe())
	defer answered.Close()

	var addresses []netip.Addr
	for {
		switch next := stream.ResolveNextAddress(); {
		case next.IsOk() && next.Ok().IsNone():
			return addresses, nil
		case next.IsOk():
			addresses = append(addresses, fromAddress(next.Ok().Some()))
		case next.Err() != wasi.ErrorCode_WouldBlock:
			return nil, lookupError(next.Err(), name)
		case !answered.Wait(ctx.Done()):
			return nil, ctx.Err()
		}
	}
}

func lookupError(code wasi.ErrorCode, name string) error {
	switch code {
	case wasi.ErrorCode_NameUnresolvable:
		return nil
	case wasi.ErrorCode_AccessDenied:
		return denial(`"` + name + `:PORT"`)
	default:
		return errnoOf(code)
	}
}

//go:linkname connect net.hostConnect
func connect(ctx context.Context, remote netip.AddrPort) (hostConn, error) {
	family := wasi.IpAddressFamily_Ipv6
	if remote.Addr().Is4() {
		family = wasi.IpAddressFamily_Ipv4
	}
	created := wasi_sockets_tcp_create_socket.CreateTcpSocket(family)
	if created.IsErr() {
		return nil, os.NewSyscallError("socket", errnoOf(created.Err()))
	}
	socket := created.Ok()
	connected, err := establish(ctx, socket, remote)
	if err != nil {
		socket.Drop()
		return nil, err
	}
	return connected, nil
}

func establish(ctx context.Context, socket *tcp.TcpSocket, remote netip.AddrPort) (*conn, error) {
	network := wasi_sockets_instance_network.InstanceNetwork()
	defer network.Drop()
	if started := socket.StartConnect(network, toSocketAddress(remote)); started.IsErr() {
		return nil, connectError(started.Err())
	}
	ended := poller.NewEvent(socket.Subscribe())
	defer ended.Close()
	for {
		switch finished := socket.FinishConnect(); {
		case finished.IsOk():
			return newConn(socket, finished.Ok().F0, finished.Ok().F1), nil
		case finished.Err() != wasi.ErrorCode_WouldBlock:
			return nil, connectError(finished.Err())
		case !ended.Wait(ctx.Done()):
			return nil, ctx.Err()
		}
	}
}

func connectError(code wasi.ErrorCode) error {
	switch code {
	case wasi.ErrorCode_AccessDenied:
		return denial("its host and port")
	case wasi.ErrorCode_NewSocketLimit:
		return explained{syscall.EMFILE, "an attempt may have 64 connections open, and make 1,000: use a smaller pool"}
	case wasi.ErrorCode_ConnectionAborted:
		return explained{syscall.ECONNABORTED, "jobq's TLS handshake failed; the attempt's log has the reason"}
	default:
		return os.NewSyscallError("connect", errnoOf(code))
	}
}

func denial(grant string) error {
	return explained{syscall.EACCES, "denied by jobq: add " + grant + " to `tcp` under `[jobs.TYPE]` in jobq.toml; " +
		"the attempt's log has the exact setting"}
}

// explained is a system error, with a message that says what it means in jobq.
type explained struct {
	errno   syscall.Errno
	message string
}

func (err explained) Error() string { return err.message }
func (err explained) Unwrap() error { return err.errno }

func errnoOf(code wasi.ErrorCode) syscall.Errno {
	switch code {
	case wasi.ErrorCode_NotSupported:
		return syscall.ENOTSUP
	case wasi.ErrorCode_InvalidArgument:
		return syscall.EINVAL
	case wasi.ErrorCode_Timeout:
		return syscall.ETIMEDOUT
	case wasi.ErrorCode_InvalidState:
		return syscall.ENOTCONN
	case wasi.ErrorCode_NewSocketLimit:
		return syscall.EMFILE
	case wasi.ErrorCode_AddressNotBindable:
		return syscall.EADDRNOTAVAIL
	case wasi.ErrorCode_RemoteUnreachable:
		return syscall.EHOSTUNREACH
	case wasi.ErrorCode_ConnectionRefused:
		return syscall.ECONNREFUSED
	case wasi.ErrorCode_ConnectionReset:
		return syscall.ECONNRESET
	default:
		return syscall.EIO
	}
}

// systemRoots returns the certificates of the authorities that the host trusts, as DER.
//
//go:linkname systemRoots crypto/x509.hostRoots
func systemRoots() ([][]byte, error) {
	roots := hostcall.Receive(jobq_handler_tls.SystemRoots)
	if roots.IsErr() {
		return nil, errors.New(roots.Err())
	}
	return roots.Ok(), nil
}
