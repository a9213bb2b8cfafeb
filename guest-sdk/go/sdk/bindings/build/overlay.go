package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// overlayDir has a directory of additional files for each package of the standard library that the SDK changes.
const overlayDir = "bindings/_overlay"

// A replacement is a function of the standard library that overlayDir defines anew.
type replacement struct {
	// file is relative to GOROOT/src.
	file     string
	receiver string
	function string
}

var replacements = []replacement{
	{file: "runtime/lock_wasip1.go", function: "notetsleepg"},
	{file: "runtime/os_wasip1.go", function: "goenvs"},
	{file: "runtime/os_wasm.go", function: "osinit"},
	{file: "runtime/proc.go", function: "doInit"},
	{file: "runtime/env_posix.go", function: "gogetenv"},
	{file: "syscall/env_unix.go", function: "Getenv"},
	{file: "syscall/syscall_wasip1.go", function: "SetNonblock"},
	{file: "time/zoneinfo_wasip1.go", function: "initLocal"},
	{file: "os/file_open_wasip1.go", function: "open"},
	{file: "os/exec/exec.go", receiver: "(c *Cmd) ", function: "Start"},
	{file: "net/dial.go", receiver: "(d *Dialer) ", function: "DialContext"},
	{file: "net/net_fake.go", function: "socket"},
	{file: "net/http/transport.go", receiver: "(t *Transport) ", function: "getConn"},
	{file: "net/http/transport_default_wasm.go", function: "defaultTransportDialContext"},
}

// An overlay maps the files that `go build` looks for to those that it reads instead.
type overlay struct {
	Replace map[string]string
}

// writeOverlay prepares the changes to the standard library and returns the file to pass to `go build -overlay`. The
// installation of Go isn't modified.
//
// The HTTP transport is linked only if usesHTTP is set, because net/http is large.
func writeOverlay(usesHTTP bool) (string, error) {
	sources, err := standardLibrary()
	if err != nil {
		return "", err
	}
	files := overlay{Replace: map[string]string{}}
	for _, replacement := range replacements {
		original := filepath.Join(sources, replacement.file)
		renamed, err := replacement.renameOriginal(original)
		if err != nil {
			return "", err
		}
		if err := files.add(original, renamed); err != nil {
			return "", err
		}
		additions, err := fs.Glob(os.DirFS(overlayDir), path.Join(path.Dir(replacement.file), "*.go"))
		if err != nil {
			return "", err
		}
		for _, addition := range additions {
			files.Replace[filepath.Join(sources, addition)] = filepath.Join(overlayDir, addition)
		}
	}
	if usesHTTP {
		source := fmt.Sprintf("package main\n\nimport _ %q\n", modulePath+"/bindings/transport")
		if err := files.add(filepath.Join(mainPackage, "link_transport.go"), source); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(files)
	if err != nil {
		return "", err
	}
	file := filepath.Join(workDir, "overlay.json")
	return file, os.WriteFile(file, text, 0o644)
}

// standardLibrary returns the directory of its sources.
func standardLibrary() (string, error) {
	printed, err := runGo("env", nil, "GOROOT", "GOMODCACHE")
	if err != nil {
		return "", err
	}
	root, moduleCache, _ := strings.Cut(strings.TrimSpace(printed), "\n")
	if moduleCache != "" && strings.HasPrefix(root, moduleCache+string(filepath.Separator)) {
		return "", fmt.Errorf("the toolchain in %s was downloaded by `go`, which allows no overlay there: "+
			"install that version of Go, or build with `jobq plugin build`", root)
	}
	return filepath.Join(root, "src"), nil
}

// renameOriginal returns the source of file, with the function renamed from `name` to `originalName`.
func (r replacement) renameOriginal(file string) (string, error) {
	source, err := os.ReadFile(file)
	prefix := "\nfunc " + r.receiver
	before, after, found := strings.Cut(string(source), prefix+r.function+"(")
	if err != nil || !found {
		return "", fmt.Errorf("this version of Go isn't supported, because %s has no function %s: "+
			"install the version that go.mod names", file, r.function)
	}
	return before + prefix + "original" + strings.ToUpper(r.function[:1]) + r.function[1:] + "(" + after, nil
}

// add makes `go build` read source in place of file.
func (o overlay) add(file, source string) error {
	// The suffix hides the copy from `go test ./...`.
	stored := filepath.Join(workDir, "overlay", filepath.Base(file)+".txt")
	if err := os.MkdirAll(filepath.Dir(stored), 0o755); err != nil {
		return err
	}
	o.Replace[file] = stored
	return os.WriteFile(stored, []byte(source), 0o644)
}
