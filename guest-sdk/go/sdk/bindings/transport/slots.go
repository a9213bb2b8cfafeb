//go:build wasip1

package transport

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"plugin.local/jobq/bindings/poller"
)

const (
	// maxOpen is the number of requests that can be open at once. The host allows 64; one is left for Context.Send.
	maxOpen = 63
	// reclaimInterval is how long a request waits for one unread response to arrive before it tries the next as well.
	reclaimInterval = 50 * time.Millisecond
)

// A semaphore is acquired by sending to it.
type semaphore chan struct{}

// semaphores holds one for each key that has been used. It needs no initialisation, because packages that are
// initialised earlier than this one may send requests.
var semaphores sync.Map

type (
	// openRequests is the key for the host's limit.
	openRequests struct{}
	// headOfQueue is the key that the first of the waiting requests holds.
	headOfQueue struct{}
	// server is the key for a transport's MaxConnsPerHost.
	server struct {
		transport *http.Transport
		address   string
	}
)

func semaphoreOf(key any, size int) semaphore {
	stored, _ := semaphores.LoadOrStore(key, make(semaphore, size))
	return stored.(semaphore)
}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s semaphore) release() { <-s }

// acquireSlot waits until both the transport and the host allow another open request.
func (r route) acquireSlot() (release func(), err error) {
	if r.transport.MaxConnsPerHost <= 0 {
		return acquireHostSlot(r.ctx)
	}
	perServer := semaphoreOf(server{r.transport, r.address}, r.transport.MaxConnsPerHost)
	if err := perServer.acquire(r.ctx); err != nil {
		return nil, err
	}
	releaseHostSlot, err := acquireHostSlot(r.ctx)
	if err != nil {
		perServer.release()
		return nil, err
	}
	return func() { releaseHostSlot(); perServer.release() }, nil
}

// acquireHostSlot waits for one of the host's connections. A response holds its connection until it has been read,
// which may never happen, so the first waiting request frees connections by reading ahead.
func acquireHostSlot(ctx context.Context) (release func(), err error) {
	open, head := semaphoreOf(openRequests{}, maxOpen), semaphoreOf(headOfQueue{}, 1)
	if err := head.acquire(ctx); err != nil {
		return nil, err
	}
	defer head.release()
	acquired := make(chan struct{})
	defer close(acquired)
	for {
		var retry <-chan struct{}
		if len(open) == maxOpen {
			if unread := downloads.oldestIdle(); unread != nil {
				go unread.readAhead(acquired)
			}
			retry = poller.After(reclaimInterval, acquired)
		}
		select {
		case open <- struct{}{}:
			return open.release, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-retry:
		}
	}
}

// downloads lists those that hold a connection, oldest first.
var downloads downloadList

type downloadList struct {
	mutex sync.Mutex
	all   []*download
}

func (list *downloadList) add(d *download) {
	list.mutex.Lock()
	defer list.mutex.Unlock()
	list.all = append(list.all, d)
}

func (list *downloadList) remove(d *download) {
	list.mutex.Lock()
	defer list.mutex.Unlock()
	list.all = slices.DeleteFunc(list.all, func(other *download) bool { return other == d })
}

// oldestIdle returns a download that nobody is reading, or nil.
func (list *downloadList) oldestIdle() *download {
	list.mutex.Lock()
	defer list.mutex.Unlock()
	for _, d := range list.all {
		if d.consumers.Load() == 0 {
			return d
		}
	}
	return nil
}
