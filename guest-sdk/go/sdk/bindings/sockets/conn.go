//go:build wasip1

package sockets

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"plugin.local/jobq/bindings/hostcall"
	"plugin.local/jobq/bindings/poller"
	streams "plugin.local/jobq/bindings/wasi_io_streams"
	wasi "plugin.local/jobq/bindings/wasi_sockets_network"
	tcp "plugin.local/jobq/bindings/wasi_sockets_tcp"
	. "plugin.local/jobq/bindings/wit/types"
)

// hostConn is what a *net.TCPConn passes its calls to. The overlay declares the same type.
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

// A conn is an open TCP connection. Its methods block only the calling goroutine.
type conn struct {
	reading direction
	writing direction

	// mutex guards the host's resources, which are gone once isClosed is set, and the deadlines.
	mutex    sync.Mutex
	isClosed bool
	socket   *tcp.TcpSocket
	input    *streams.InputStream
	output   *streams.OutputStream
}

// A direction is the state of either reading or writing.
type direction struct {
	// turn is held during a whole call, so that the bytes of concurrent calls don't mix.
	turn  sync.Mutex
	ready *poller.Event
	// deadline is zero if there is none.
	deadline time.Time
	// interrupts has a value if the deadline has changed or passed since the blocked call last looked.
	interrupts chan struct{}
}

func newConn(socket *tcp.TcpSocket, input *streams.InputStream, output *streams.OutputStream) *conn {
	return &conn{
		reading: direction{ready: poller.NewPassiveEvent(input.Subscribe()), interrupts: make(chan struct{}, 1)},
		writing: direction{ready: poller.NewEvent(output.Subscribe()), interrupts: make(chan struct{}, 1)},
		socket:  socket,
		input:   input,
		output:  output,
	}
}

func (c *conn) Read(buffer []byte) (n int, err error) {
	err = c.retry(&c.reading, func() (bool, error) {
		if len(buffer) == 0 {
			return true, nil
		}
		limit := uint64(len(buffer))
		read := hostcall.Receive(func() Result[[]byte, streams.StreamError] { return c.input.Read(limit) })
		if read.IsErr() {
			return false, streamError("read", read.Err(), io.EOF)
		}
		n = copy(buffer, read.Ok())
		if n > 0 {
			c.reading.ready.IsExpected = false
		}
		return n > 0, nil
	})
	return n, err
}

// Write returns once the host has passed everything to the system. The host sends what it holds only while the guest
// waits for this connection.
func (c *conn) Write(data []byte) (written int, err error) {
	errClosed := os.NewSyscallError("write", syscall.EPIPE)
	err = c.retry(&c.writing, func() (bool, error) {
		for {
			room := c.output.CheckWrite()
			if room.IsErr() {
				return false, streamError("write", room.Err(), errClosed)
			}
			if room.Ok() == 0 || written == len(data) {
				return room.Ok() > 0, nil
			}
			size := int(min(room.Ok(), uint64(len(data)-written)))
			if sent := c.output.Write(data[written : written+size]); sent.IsErr() {
				return false, streamError("write", sent.Err(), errClosed)
			}
			written += size
			c.reading.ready.IsExpected = true
		}
	})
	return written, err
}

// retry calls operation whenever the direction is ready, until it is done or fails, the deadline passes, or the
// connection is closed.
func (c *conn) retry(d *direction, operation func() (isDone bool, err error)) error {
	d.turn.Lock()
	defer d.turn.Unlock()
	// There is no preemption, so a connection that is always ready would starve timers and other goroutines.
	runtime.Gosched()
	for {
		var isDone bool
		var deadline time.Time
		err := c.whileOpen(func() (err error) {
			deadline = d.takeDeadline()
			if !deadline.IsZero() && time.Until(deadline) <= 0 {
				return os.ErrDeadlineExceeded
			}
			isDone, err = operation()
			return err
		})
		if isDone || err != nil {
			return err
		}
		d.wait(deadline)
	}
}

// takeDeadline returns the deadline, and discards the notice of its last change.
func (d *direction) takeDeadline() time.Time {
	select {
	case <-d.interrupts:
	default:
	}
	return d.deadline
}

// wait returns once the direction is ready or closed, or its deadline has passed or changed.
func (d *direction) wait(deadline time.Time) {
	if !deadline.IsZero() {
		timer := time.AfterFunc(time.Until(deadline), d.interrupt)
		defer timer.Stop()
	}
	d.ready.Wait(d.interrupts)
}

func (d *direction) interrupt() {
	select {
	case d.interrupts <- struct{}{}:
	default:
	}
}

// streamError takes ownership of failure. closed is the error for a stream that has ended normally.
func streamError(call string, failure streams.StreamError, closed error) error {
	if failure.Tag() == streams.StreamError_Closed {
		return closed
	}
	cause := failure.LastOperationFailed()
	defer cause.Drop()
	// WASI 0.2 has no stable way to get a code.
	switch text := hostcall.Receive(cause.ToDebugString); {
	case strings.Contains(text, "reset"):
		return os.NewSyscallError(call, syscall.ECONNRESET)
	case strings.Contains(text, "timed out"):
		return os.NewSyscallError(call, syscall.ETIMEDOUT)
	default:
		return errors.New(text)
	}
}

func (c *conn) whileOpen(use func() error) error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.isClosed {
		return net.ErrClosed
	}
	return use()
}

func (c *conn) Close() error {
	return c.whileOpen(func() error {
		c.isClosed = true
		c.reading.ready.Close()
		c.writing.ready.Close()
		c.input.Drop()
		c.output.Drop()
		c.socket.Drop()
		return nil
	})
}

func (c *conn) CloseRead() error  { return c.shutdown(&c.reading, tcp.ShutdownType_Receive) }
func (c *conn) CloseWrite() error { return c.shutdown(&c.writing, tcp.ShutdownType_Send) }

func (c *conn) shutdown(d *direction, how tcp.ShutdownType) error {
	defer d.interrupt()
	return c.call("shutdown", func() status { return c.socket.Shutdown(how) })
}

// LocalAddr returns the zero value if the connection has already broken.
func (c *conn) LocalAddr() netip.AddrPort {
	address := c.socket.LocalAddress()
	if address.IsErr() {
		return netip.AddrPort{}
	}
	return fromSocketAddress(address.Ok())
}

func (c *conn) SetReadDeadline(deadline time.Time) error  { return c.setDeadline(&c.reading, deadline) }
func (c *conn) SetWriteDeadline(deadline time.Time) error { return c.setDeadline(&c.writing, deadline) }

func (c *conn) setDeadline(d *direction, deadline time.Time) error {
	return c.whileOpen(func() error {
		d.deadline = deadline
		d.interrupt()
		return nil
	})
}

func (c *conn) SetKeepAlive(isEnabled bool) error {
	return c.call("setsockopt", func() status { return c.socket.SetKeepAliveEnabled(isEnabled) })
}

func (c *conn) SetKeepAliveIdle(idle time.Duration) error {
	return c.call("setsockopt", func() status { return c.socket.SetKeepAliveIdleTime(uint64(idle)) })
}

func (c *conn) SetKeepAliveInterval(interval time.Duration) error {
	return c.call("setsockopt", func() status { return c.socket.SetKeepAliveInterval(uint64(interval)) })
}

func (c *conn) SetKeepAliveCount(count int) error {
	return c.call("setsockopt", func() status { return c.socket.SetKeepAliveCount(uint32(count)) })
}

// status is the result of a socket's method that returns no value.
type status = Result[Unit, wasi.ErrorCode]

// call calls a method of the socket, and reports its failure as that of the system call with this name.
func (c *conn) call(name string, method func() status) error {
	return c.whileOpen(func() error {
		if result := method(); result.IsErr() {
			return os.NewSyscallError(name, errnoOf(result.Err()))
		}
		return nil
	})
}
