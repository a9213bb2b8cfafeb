//go:build wasip1

package transport

import (
	"context"
	"errors"
	"io"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"

	"plugin.local/jobq/bindings/hostcall"
	"plugin.local/jobq/bindings/poller"
	wasi "plugin.local/jobq/bindings/wasi_http_types"
	streams "plugin.local/jobq/bindings/wasi_io_streams"
	. "plugin.local/jobq/bindings/wit/types"
)

// chunkSize is the most that is taken from the host at once, in bytes.
const chunkSize = 64 << 10

// A download is the body of a response while it is being received.
type download struct {
	origin   string
	readable *poller.Event
	// cancel is the deprecated Request.Cancel.
	cancel <-chan struct{}
	// consumers counts the calls of read and readAhead that are in progress.
	consumers atomic.Int32

	mutex   sync.Mutex
	body    *wasi.IncomingBody
	stream  *streams.InputStream
	release func()
	// received is what has arrived but hasn't been read.
	received spool
	// err follows the received bytes. It is io.EOF for a complete body. Once it is set, the host's resources are
	// released.
	err      error
	trailers http.Header
}

func startDownload(request *outgoingRequest, body *wasi.IncomingBody, release func()) *download {
	stream := body.Stream().Ok()
	d := &download{
		origin:   request.origin,
		readable: poller.NewEvent(stream.Subscribe()),
		cancel:   request.Cancel,
		body:     body,
		stream:   stream,
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	ctx := request.Context()
	stopWatching := context.AfterFunc(ctx, func() { d.abort(context.Cause(ctx)) })
	d.release = func() {
		stopWatching()
		downloads.remove(d)
		release()
	}
	downloads.add(d)
	return d
}

// read implements io.Reader.
func (d *download) read(buffer []byte) (int, error) {
	d.consumers.Add(1)
	defer d.consumers.Add(-1)
	for {
		if n, err := d.tryRead(buffer); n > 0 || err != nil || len(buffer) == 0 {
			return n, err
		}
		if !d.readable.Wait(d.cancel) {
			d.abort(errors.New("net/http: request canceled"))
		}
	}
}

func (d *download) tryRead(buffer []byte) (int, error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.received.isEmpty() {
		d.receive(chunkSize)
	}
	if d.received.isEmpty() {
		return 0, d.err
	}
	return d.received.read(buffer)
}

// readAhead receives the rest of the body, so that its connection becomes free, until stop is closed.
func (d *download) readAhead(stop <-chan struct{}) {
	d.consumers.Add(1)
	defer d.consumers.Add(-1)
	collect := sync.OnceFunc(runtime.GC)
	for d.readable.Wait(stop) {
		d.mutex.Lock()
		d.receive(spoolMemory)
		ended, isFull := d.err != nil, d.received.isMemoryFull()
		d.mutex.Unlock()
		if ended {
			return
		}
		if isFull {
			// Before writing to disk, let the collector close the bodies that nobody can read any more.
			collect()
		}
	}
}

// receive takes up to limit bytes that have arrived. The mutex must be held.
func (d *download) receive(limit uint64) {
	if d.err != nil {
		return
	}
	// There is no preemption, so a fast download would starve timers and the collector.
	runtime.Gosched()
	result := hostcall.Receive(func() Result[[]byte, streams.StreamError] { return d.stream.Read(limit) })
	switch {
	case result.IsOk():
		if err := d.received.write(result.Ok()); err != nil {
			d.end(err)
		}
	case result.Err().Tag() == streams.StreamError_Closed:
		d.end(io.EOF)
	default:
		d.end(bodyError(result.Err().LastOperationFailed(), d.origin))
	}
}

func (d *download) close() {
	d.abort(errors.New("http: read on closed response body"))
}

// abort discards the rest of the body, and makes reads fail with err.
func (d *download) abort(err error) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if d.err == nil {
		d.end(err)
	}
	d.received, d.err = spool{}, err
}

// end releases the host's resources, children first. The mutex must be held.
func (d *download) end(err error) {
	d.err = err
	d.readable.Close()
	d.stream.Drop()
	if err == io.EOF {
		d.trailers = trailersOf(d.body)
	}
	d.body.Drop()
	d.release()
}

// trailersOf consumes a body whose stream has ended.
func trailersOf(body *wasi.IncomingBody) http.Header {
	future := wasi.IncomingBodyFinish(body)
	defer future.Drop()
	arrived := future.Subscribe()
	arrived.Block()
	arrived.Drop()
	if result := hostcall.Receive(future.Get).Some().Ok(); result.IsOk() && result.Ok().IsSome() {
		return toHeader(result.Ok().Some())
	}
	return nil
}
