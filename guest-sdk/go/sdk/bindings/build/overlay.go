package main

import (
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// overlayFiles has the files that are added to the standard library. One with the name of an original takes its place.
//
//go:embed _overlay
var overlayFiles embed.FS

// A replacement is a function of the standard library that overlayFiles redefines.
type replacement struct {
	// file is relative to GOROOT/src.
	file     string
	receiver string
	function string
}

// replacements work around the behaviour of Go 1.27 on wasip1. The comment on each new function says why it is needed
// and when it can go. No upstream reports are known for them.
var replacements = []replacement{
	{file: "runtime/lock_wasip1.go", function: "notetsleepg"},
	{file: "runtime/os_wasip1.go", function: "goenvs"},
	{file: "runtime/time.go", function: "newTimer"},
	{file: "runtime/time.go", function: "resetTimer"},
	{file: "time/zoneinfo_wasip1.go", function: "initLocal"},
	{file: "os/file_open_wasip1.go", function: "open"},
	{file: "os/file_posix.go", receiver: "(f *File) ", function: "chmod"},
	{file: "internal/syscall/unix/at_wasip1.go", function: "Mkdirat"},
	{file: "internal/syscall/unix/at_wasip1.go", function: "Fchmodat"},
	{file: "syscall/fs_wasip1.go", function: "openat"},
	{file: "syscall/fs_wasip1.go", function: "Close"},
	{file: "syscall/fs_wasip1.go", function: "Mkdir"},
	{file: "syscall/fs_wasip1.go", function: "Chmod"},
	{file: "syscall/fs_wasip1.go", function: "setDefaultMode"},
	{file: "os/exec/exec.go", receiver: "(c *Cmd) ", function: "Start"},
	{file: "log/slog/handler.go", function: "newDefaultHandler"},
	{file: "crypto/x509/root.go", function: "loadSystemRoots"},
	{file: "net/dial.go", receiver: "(d *Dialer) ", function: "DialContext"},
	{file: "net/sockopt_fake.go", function: "setKeepAlive"},
	{file: "net/http/transport.go", receiver: "(t *Transport) ", function: "getConn"},
	{file: "net/http/transport_default_wasm.go", function: "defaultTransportDialContext"},
}

// An overlay maps the paths that `go build` looks for to the text that it reads instead. Neither the project nor the
// installation of Go is modified.
type overlay map[string]string

// standardLibraryChanges returns the overlay for the standard library whose sources are in this directory.
func standardLibraryChanges(sources string) (overlay, error) {
	files := overlay{}
	for _, r := range replacements {
		file := filepath.Join(sources, r.file)
		if files[file] == "" {
			// A file that can't be read is reported as lacking the function.
			source, _ := os.ReadFile(file)
			files[file] = string(source)
		}
		renamed, err := r.renameOriginal(files[file])
		if err != nil {
			return nil, err
		}
		files[file] = renamed
	}
	return files, fs.WalkDir(overlayFiles, "_overlay", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		source, err := overlayFiles.ReadFile(path)
		files[filepath.Join(sources, strings.TrimPrefix(path, "_overlay/"))] = string(source)
		return err
	})
}

// renameOriginal returns source with the function renamed from `name` to `originalName`.
func (r replacement) renameOriginal(source string) (string, error) {
	prefix := "\nfunc " + r.receiver
	before, after, found := strings.Cut(source, prefix+r.function+"(")
	if !found {
		return "", fmt.Errorf("this version of Go isn't supported, because %s has no function %s: "+
			"handlers are built with Go 1.27, so go.mod must not ask for a later release", r.file, r.function)
	}
	return before + prefix + "original" + strings.ToUpper(r.function[:1]) + r.function[1:] + "(" + after, nil
}

// write stores the overlay in workDir, and returns the file to pass to `go build -overlay`.
func (files overlay) write(workDir string) (string, error) {
	dir := filepath.Join(workDir, "overlay")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	stored := map[string]string{}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		source := files[file]
		// The suffix hides the copy from gofmt and the like.
		stored[file] = filepath.Join(dir, fmt.Sprintf("%d.txt", len(stored)))
		if err := os.WriteFile(stored[file], []byte(source), 0o644); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": stored})
	if err != nil {
		return "", err
	}
	file := filepath.Join(workDir, "overlay.json")
	return file, os.WriteFile(file, text, 0o644)
}
