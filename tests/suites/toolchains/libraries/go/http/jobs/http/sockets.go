package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"plugin.local/jobq"
)

func addressOf(server string) string { return must(url.Parse(server)).Host }

// dialEcho connects to the echo server, and reads its greeting.
func dialEcho(p Payload) net.Conn {
	conn := must(net.Dial("tcp", addressOf(p.Servers.EchoPlain)))
	receive(conn, len("ready\n"))
	return conn
}

func receive(conn net.Conn, size int) string {
	buffer := make([]byte, size)
	must(io.ReadFull(conn, buffer))
	return string(buffer)
}

func echo(conn net.Conn, text string) string {
	must(io.WriteString(conn, text))
	return receive(conn, len(text))
}

// shape describes an error by what libraries look for in it.
func shape(err error) object {
	var operation *net.OpError
	if !errors.As(err, &operation) {
		return object{"text": fmt.Sprint(err)}
	}
	return object{
		"op":        operation.Op,
		"timeout":   operation.Timeout(),
		"deadline":  errors.Is(err, os.ErrDeadlineExceeded),
		"closed":    errors.Is(err, net.ErrClosed),
		"cancelled": errors.Is(err, context.Canceled),
		"refused":   errors.Is(err, syscall.ECONNREFUSED),
		"broken":    errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET),
	}
}

// blockedRead starts a read that gets no data, and returns once it is blocked.
func blockedRead(ctx *jobq.Context, conn net.Conn) <-chan error {
	ended := make(chan error, 1)
	go func() { ended <- errorOf(conn.Read(make([]byte, 1))) }()
	ctx.AwaitIdle()
	return ended
}

// writeUntilError ends once the buffers are full, if the connection has a deadline.
func writeUntilError(conn net.Conn, size int) error {
	for block := make([]byte, size); ; {
		if _, err := conn.Write(block); err != nil {
			return err
		}
	}
}

func getOver(conn net.Conn, path string) object {
	defer conn.Close()
	must(fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: probe\r\n\r\n", path))
	return decoded(http.ReadResponse(bufio.NewReader(conn), nil))
}

var sockets = map[string]check{
	"tcp_echo": func(_ *jobq.Context, p Payload) any {
		conn := dialEcho(p)
		defer conn.Close()
		return []any{echo(conn, "hello\n"), must(conn.Write(nil)), must(conn.Read(nil))}
	},
	"tcp_conn": func(_ *jobq.Context, p Payload) any {
		address := must(net.ResolveTCPAddr("tcp", addressOf(p.Servers.EchoPlain)))
		conn := must(net.DialTCP("tcp", nil, address))
		defer conn.Close()
		must(conn.SyscallConn())
		must(0, errors.Join(conn.SetKeepAlive(true), conn.SetKeepAlivePeriod(time.Minute), conn.SetNoDelay(true)))
		must(io.WriteString(conn, "last words"))
		must(0, conn.CloseWrite())
		local := conn.LocalAddr().(*net.TCPAddr)
		rest := string(must(io.ReadAll(conn)))
		return []any{conn.RemoteAddr().String(), local.IP, local.Port > 0, rest, shape(errorOf(conn.Write([]byte{1})))}
	},
	// More than the buffers hold, so that it passes only if reading and writing are concurrent.
	"tcp_large": func(_ *jobq.Context, p Payload) any {
		conn := dialEcho(p)
		defer conn.Close()
		const size = 20 << 20
		go func() {
			must(io.CopyBuffer(conn, io.LimitReader(rand.NewChaCha8([32]byte{}), size), make([]byte, 1<<20)))
		}()
		hash := sha256.New()
		must(io.CopyN(hash, conn, size))
		return fmt.Sprintf("%x", hash.Sum(nil))
	},
	"tcp_concurrent": func(_ *jobq.Context, p Payload) any {
		answers := make([]object, 20)
		var group sync.WaitGroup
		for i := range answers {
			group.Go(func() {
				answers[i] = getOver(must(net.Dial("tcp", addressOf(p.Servers.ProbePlain))), "/barrier/"+p.Run+"/20")
			})
		}
		group.Wait()
		return answers
	},
	"tcp_read_deadline": func(ctx *jobq.Context, p Payload) any {
		conn := dialEcho(p)
		defer conn.Close()
		must(0, conn.SetReadDeadline(time.Now().Add(10*time.Millisecond)))
		expired := errorOf(conn.Read(make([]byte, 1)))

		must(0, conn.SetReadDeadline(time.Now().Add(time.Hour)))
		ended := blockedRead(ctx, conn)
		must(0, conn.SetDeadline(time.Now()))
		shortened := <-ended

		must(0, conn.SetDeadline(time.Now().Add(time.Hour)))
		ended = blockedRead(ctx, conn)
		must(0, conn.SetDeadline(time.Time{}))
		must(conn.Write([]byte{1}))
		return []any{shape(expired), shape(shortened), shape(<-ended), echo(conn, "still open")}
	},
	"tcp_write_deadline": func(_ *jobq.Context, p Payload) any {
		conn := dialEcho(p)
		must(0, conn.SetWriteDeadline(time.Now().Add(time.Second)))
		return []any{shape(writeUntilError(conn, 1<<20)), shape(conn.Close())}
	},
	"tcp_close": func(ctx *jobq.Context, p Payload) any {
		conn := dialEcho(p)
		ended := blockedRead(ctx, conn)
		must(0, conn.Close())
		return []any{shape(<-ended), shape(errorOf(conn.Write([]byte{1}))), shape(conn.Close())}
	},
	"tcp_reset": func(_ *jobq.Context, p Payload) any {
		conn := must(net.Dial("tcp", addressOf(p.Servers.ProbePlain)))
		defer conn.Close()
		must(io.WriteString(conn, "GET /truncated HTTP/1.1\r\n\r\n"))
		return []any{bytes.HasSuffix(must(io.ReadAll(conn)), []byte("0123456789")), shape(writeUntilError(conn, 1))}
	},
	// The writer never has to wait, and must still let the timer fire.
	"tcp_busy": func(_ *jobq.Context, p Payload) any {
		conn := dialEcho(p)
		time.AfterFunc(10*time.Millisecond, func() { conn.Close() })
		return shape(writeUntilError(conn, 0))
	},
	"tcp_steps": func(ctx *jobq.Context, p Payload) any {
		idle := dialEcho(p)
		defer idle.Close()
		blockedRead(ctx, idle)
		echoes := make([]string, 5)
		var group sync.WaitGroup
		for i := range echoes {
			group.Go(func() {
				echoes[i] = must(jobq.StepN(ctx, "echo", i, func() (string, error) {
					conn := dialEcho(p)
					defer conn.Close()
					return echo(conn, fmt.Sprint(i)), nil
				}))
			})
		}
		group.Wait()
		return echoes
	},
	"tcp_refused": func(_ *jobq.Context, p Payload) any {
		return shape(errorOf(net.Dial("tcp", addressOf(p.Servers.Refused))))
	},
	"tcp_dialer": func(ctx *jobq.Context, p Payload) any {
		address := addressOf(p.Servers.EchoPlain)
		cancelled, cancel := context.WithCancel(ctx)
		cancel()
		var checked []string
		guard := func(network, address string, _ syscall.RawConn) error {
			checked = append(checked, network, address)
			return errors.New("on the blocklist")
		}
		return []any{
			shape(errorOf(new(net.Dialer).DialContext(cancelled, "tcp", address))),
			shape(errorOf(net.DialTimeout("tcp", address, time.Nanosecond))),
			errorOf((&net.Dialer{Control: guard}).Dial("tcp", address)).Error(),
			checked,
			must((&net.Dialer{Timeout: time.Minute, KeepAlive: time.Minute}).DialContext(ctx, "tcp4", address)).Close(),
		}
	},
	"tcp_lookup": func(ctx *jobq.Context, _ Payload) any {
		return []any{
			slices.Contains(must(net.LookupHost("localhost")), "127.0.0.1"),
			must(net.DefaultResolver.LookupIP(ctx, "ip4", "localhost"))[0],
			must(net.DefaultResolver.LookupIPAddr(ctx, "127.0.0.2")),
			must(net.LookupPort("tcp", "smtp")),
		}
	},
	"tcp_host_tls": func(_ *jobq.Context, p Payload) any {
		conn := must(net.Dial("tcp", addressOf(p.Servers.Echo)))
		defer conn.Close()
		return []string{receive(conn, len("ready\n")), echo(conn, "hello\n")}
	},
	"tcp_too_many": func(_ *jobq.Context, p Payload) any {
		for {
			conn, err := net.Dial("tcp", addressOf(p.Servers.EchoPlain))
			if err != nil {
				return err
			}
			defer conn.Close()
		}
	},
	"tcp_denied": func(_ *jobq.Context, p Payload) any {
		return errorOf(net.Dial("tcp", addressOf(p.Servers.EchoPlain)))
	},
	"lookup_denied": func(*jobq.Context, Payload) any { return errorOf(net.Dial("tcp", "localhost:1")) },
	"lookup_mx":     func(*jobq.Context, Payload) any { return errorOf(net.LookupMX("localhost")) },
	"own_resolver": func(ctx *jobq.Context, _ Payload) any {
		return errorOf((&net.Resolver{Dial: new(net.Dialer).DialContext}).LookupHost(ctx, "localhost"))
	},
	"local_address": func(_ *jobq.Context, p Payload) any {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
		return errorOf(dialer.Dial("tcp", addressOf(p.Servers.EchoPlain)))
	},
	"udp":    func(*jobq.Context, Payload) any { return errorOf(net.DialUDP("udp", nil, &net.UDPAddr{Port: 8125})) },
	"listen": func(*jobq.Context, Payload) any { return errorOf(net.Listen("tcp", "127.0.0.1:0")) },
	"tls_system_roots": func(_ *jobq.Context, p Payload) any {
		conn := must(tls.Dial("tcp", addressOf(p.Servers.Probe), nil))
		return []any{len(conn.ConnectionState().VerifiedChains[0]), getOver(conn, "/count/"+p.Run)}
	},
	"tls_untrusted": func(_ *jobq.Context, p Payload) any {
		err := errorOf(tls.Dial("tcp", addressOf(p.Servers.Untrusted), nil))
		return []any{errors.As(err, new(x509.UnknownAuthorityError)), err.Error()}
	},
}
