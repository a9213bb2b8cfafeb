package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"plugin.local/jobq"
)

// concurrently returns the results of count goroutines.
func concurrently[T any](count int, run func() T) []T {
	results := make([]T, count)
	var group sync.WaitGroup
	for i := range results {
		group.Go(func() { results[i] = run() })
	}
	group.Wait()
	return results
}

func downloadURL(p Payload, size int) string {
	return fmt.Sprintf("%s/download/%d", p.Servers.ProbePlain, size)
}

// relay streams a download into an upload.
func relay(p Payload, size int) object {
	return decoded(http.Post(p.Servers.ProbePlain+"/upload", "", must(http.Get(downloadURL(p, size))).Body))
}

// meet sends requests that succeed only if all of them are open at once.
func meet(p Payload, count int) []object {
	url := fmt.Sprintf("%s/barrier/%s/%d", p.Servers.Probe, p.Run, count)
	return concurrently(count, func() object { return decoded(http.Get(url)) })
}

// abandon sends requests and neither reads nor closes their bodies.
func abandon(p Payload, count, size int) int {
	for range count {
		must(http.Get(downloadURL(p, size)))
	}
	return count
}

var limits = map[string]check{
	"large_download": func(_ *jobq.Context, p Payload) any { return digest(http.Get(downloadURL(p, 100_000_000))) },
	"large_upload":   func(_ *jobq.Context, p Payload) any { return relay(p, 100_000_000) },
	"large_file": func(_ *jobq.Context, p Payload) any {
		file := must(os.CreateTemp("", "download"))
		defer os.Remove(file.Name())
		size := must(io.Copy(file, must(http.Get(downloadURL(p, 100_000_000))).Body))
		must(file.Seek(0, io.SeekStart))
		request := must(http.NewRequest("PUT", p.Servers.Probe+"/upload", file))
		request.ContentLength = size
		return decoded(http.DefaultClient.Do(request))
	},
	"concurrent": func(_ *jobq.Context, p Payload) any {
		return meet(p, 50)
	},
	// The server answers only once all have asked, so each step has to begin while the others wait for their responses.
	"concurrent_steps": func(ctx *jobq.Context, p Payload) any {
		const count = 20
		url := fmt.Sprintf("%s/barrier/%s/%d", p.Servers.Probe, p.Run, count)
		var last atomic.Int32
		return concurrently(count, func() object {
			return must(jobq.StepN(ctx, "meet", last.Add(1), func() (object, error) { return decoded(http.Get(url)), nil }))
		})
	},
	"more_than_the_host_allows": func(_ *jobq.Context, p Payload) any {
		return concurrently(200, func() object { return relay(p, 200_000) })
	},
	"thousand_read": func(_ *jobq.Context, p Payload) any {
		for range 999 {
			decoded(http.Post(p.Servers.Probe+"/count/"+p.Run, "text/plain", io.MultiReader()))
		}
		return decoded(http.Get(p.Servers.Probe + "/count/" + p.Run))
	},
	"thousand_unclosed":       func(_ *jobq.Context, p Payload) any { return abandon(p, 1000, 100) },
	"thousand_large_unclosed": func(_ *jobq.Context, p Payload) any { return abandon(p, 1000, 1_000_000) },
	"too_many":                func(_ *jobq.Context, p Payload) any { return abandon(p, 1001, 0) },
	"read_later": func(_ *jobq.Context, p Payload) any {
		var responses []*http.Response
		for i := range 200 {
			responses = append(responses, must(http.Get(downloadURL(p, 1_000_000+i))))
		}
		var digests []object
		for _, response := range responses {
			digests = append(digests, digest(response, nil))
		}
		return digests
	},
	"background_queue": func(_ *jobq.Context, p Payload) any {
		const count = 500
		var sent atomic.Int32
		for range count {
			go func() {
				abandon(p, 1, 100)
				if sent.Add(1) == count {
					panic("all were sent")
				}
			}()
		}
		return nil
	},
	"many_cancelled": func(job *jobq.Context, p Payload) any {
		for range 3 {
			ctx, cancel := context.WithTimeout(job, 200*time.Millisecond)
			concurrently(100, func() error {
				request := must(http.NewRequestWithContext(ctx, "GET", p.Servers.ProbePlain+"/hang", nil))
				return readError(http.DefaultClient.Do(request))
			})
			cancel()
		}
		return meet(p, 60)
	},
	"garbage_meanwhile": func(_ *jobq.Context, p Payload) any {
		return concurrently(20, func() (sizes []int) {
			for range 20 {
				sizes = append(sizes, len(must(io.ReadAll(must(http.Get(downloadURL(p, 300_000))).Body))))
			}
			return sizes
		})
	},
}
