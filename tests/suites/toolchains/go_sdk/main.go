// Has a job type for each thing that a job may leave to the next in its instance. The payload says what to do.
package main

import (
	"bufio"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"time"

	"plugin.local/jobq"
)

var starts, jobs int

func main() {
	starts++
	jobq.HandleType("ask", ask)
	jobq.HandleType("count", count)
	jobq.HandleType("trace", func(*jobq.Context, any) (string, error) { return os.Getenv("TRACEPARENT"), nil })
	jobq.HandleType("stale", useStaleContext)
	jobq.HandleType("leave", leave)
	jobq.HandleType("socket", useSocket)
	jobq.HandleType("measure", measure)
	jobq.HandleType("files", createFiles)
	jobq.HandleType("root", createFilesInRoot)
	if os.Getenv("REGISTER_TWICE") != "" {
		jobq.HandleType("count", count)
	}
}

func count(_ *jobq.Context, name string) ([]int, error) {
	jobs++
	slog.Info("counting " + name)
	return []int{starts, jobs}, nil
}

var stale *jobq.Context

func useStaleContext(ctx *jobq.Context, _ any) ([]bool, error) {
	if stale == nil {
		stale = ctx
		return nil, nil
	}
	<-stale.Done()
	stale.Progress(50, "stale")
	_, enqueueErr := stale.Enqueue("count", "stale", nil)
	_, stepErr := jobq.Step(stale, "stale", func() (bool, error) { return true, nil })
	_, sendErr := stale.Send(jobq.Request{URL: "http://127.0.0.1:1"})
	checks := []bool{ctx.Err() == nil}
	for _, err := range []error{enqueueErr, stepErr, sendErr, stale.Sleep("nap", time.Hour)} {
		checks = append(checks, errors.Is(err, jobq.ErrAttemptEnded))
	}
	return checks, nil
}

// leave returns while a goroutine is in the named state.
func leave(ctx *jobq.Context, state string) (any, error) {
	switch state {
	case "runnable":
		go func() {
			for range 1_000 {
				runtime.Gosched()
			}
			slog.Info("finished")
		}()
	case "watching":
		go func() {
			<-ctx.Done()
			slog.Info("finished")
		}()
	case "sleeping":
		go func() { time.Sleep(time.Hour) }()
	case "napping":
		go func() {
			time.Sleep(200 * time.Millisecond)
			finish()
		}()
	case "selecting":
		go func() {
			select {
			case <-time.After(200 * time.Millisecond):
				finish()
			case <-ctx.Done():
			}
		}()
	case "scheduled":
		time.AfterFunc(200*time.Millisecond, finish)
	case "suspending":
		_, _ = jobq.Step(ctx, "track", func() (bool, error) { return time.AfterFunc(200*time.Millisecond, finish) != nil, nil })
		return nil, ctx.Sleep("nap", time.Hour)
	case "ticking":
		go func() {
			<-time.Tick(1500 * time.Millisecond)
			finish()
		}()
	case "stepping":
		go func() { _, _ = jobq.Step(ctx, "late", func() (int, error) { return 1, nil }) }()
	case "waiting":
		go func() { _, _ = jobq.WaitForSignal[any](ctx, "never", 0) }()
	case "pool":
		sql.OpenDB(struct{ driver.Connector }{})
	}
	return nil, nil
}

func finish() { slog.Info("finished") }

// ask returns while a goroutine is waiting for a reply.
func ask(_ *jobq.Context, address string) (any, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	replies := bufio.NewScanner(conn)
	replies.Scan()
	go func() {
		for range 20 {
			_, _ = fmt.Fprintln(conn, "question")
			replies.Scan()
		}
		finish()
	}()
	return nil, nil
}

// The connection has a goroutine that is always reading, as that of a subscription does.
var (
	conn  net.Conn
	lines = make(chan string)
)

func useSocket(ctx *jobq.Context, address string) (_ string, err error) {
	if conn == nil {
		if conn, err = net.Dial("tcp", address); err != nil {
			return "", err
		}
		go func() {
			for scanner := bufio.NewScanner(conn); scanner.Scan(); {
				lines <- scanner.Text()
			}
		}()
		<-lines
	}
	deadline, _ := ctx.Deadline()
	if err := conn.SetWriteDeadline(deadline); err != nil {
		return "", err
	}
	jobs++
	if _, err := fmt.Fprintln(conn, jobs); err != nil {
		return "", err
	}
	select {
	case line := <-lines:
		return line, nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// measure uses a step and a socket, and returns the number of live objects and goroutines.
func measure(ctx *jobq.Context, address string) ([]int, error) {
	if _, err := jobq.Step(ctx, "echo", func() (string, error) { return useSocket(ctx, address) }); err != nil {
		return nil, err
	}
	if jobs%100 != 0 {
		return nil, nil
	}
	// An object with a cleanup takes two collections.
	runtime.GC()
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return []int{int(memory.HeapObjects), runtime.NumGoroutine()}, nil
}

// createFiles creates private and ordinary files in dir, in each of the usual ways.
func createFiles(_ *jobq.Context, dir string) (any, error) {
	temporary, err := os.CreateTemp(dir, "")
	if err != nil {
		return nil, err
	}
	narrowed, err := os.Create(dir + "/narrowed")
	if err != nil {
		return nil, err
	}
	return nil, errors.Join(
		temporary.Close(),
		os.Rename(temporary.Name(), dir+"/temporary"),
		narrowed.Chmod(0o600),
		narrowed.Close(),
		os.WriteFile(dir+"/private", []byte("text"), 0o600),
		os.WriteFile(dir+"/public", []byte("text"), 0o644),
		os.MkdirAll(dir+"/directory", 0o700),
	)
}

// createFilesInRoot creates private and ordinary files in dir, through an os.Root.
func createFilesInRoot(_ *jobq.Context, dir string) (any, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(root.MkdirAll("all/inner", 0o700), root.Mkdir("moved", 0o755)); err != nil {
		return nil, err
	}
	inner, err := root.OpenRoot("all/inner")
	if err != nil {
		return nil, err
	}
	moved, err := root.OpenRoot("moved")
	if err != nil {
		return nil, err
	}
	exclusive, err := root.OpenFile("exclusive", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	temporary, err := os.OpenRoot(os.TempDir())
	if err != nil {
		return nil, err
	}
	err = errors.Join(
		exclusive.Close(),
		root.Mkdir("directory", 0o700),
		root.WriteFile("directory/private", []byte("text"), 0o600),
		inner.WriteFile("nested", nil, 0o600),
		root.WriteFile("public", nil, 0o644),
		root.WriteFile("narrowed", nil, 0o644),
		root.Chmod("narrowed", 0o600),
		temporary.WriteFile("temporary", nil, 0o600),
		os.Rename(os.TempDir()+"/temporary", dir+"/temporary"),
		root.Rename("moved", "elsewhere"),
		root.Mkdir("moved", 0o755),
	)
	return errors.Is(moved.WriteFile("stray", nil, 0o600), os.ErrPermission), err
}
