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

// replacements work around the behaviour of Go 1.27 on wasip1. The comment on each new function says why it is needed
// and when it can go. No upstream reports are known for them.
var replacements = []replacement{
	{file: "runtime/lock_wasip1.go", function: "notetsleepg"},
	{file: "runtime/os_wasip1.go", function: "goenvs"},
	{file: "time/zoneinfo_wasip1.go", function: "initLocal"},
	{file: "os/file_open_wasip1.go", function: "open"},
	{file: "os/exec/exec.go", receiver: "(c *Cmd) ", function: "Start"},
	{file: "net/dial.go", receiver: "(d *Dialer) ", function: "DialContext"},
	{file: "net/net_fake.go", function: "socket"},
	{file: "net/http/transport.go", receiver: "(t *Transport) ", function: "getConn"},
	{file: "net/http/transport_default_wasm.go", function: "defaultTransportDialContext"},
}

// An overlay holds changes to the standard library. The installation of Go isn't modified.
type overlay struct {
	// Replace maps the files that `go build` looks for to those that it reads instead.
	Replace map[string]string
	// sources is the directory of the standard library.
	sources string
}

// newOverlay prepares the changes that every handler needs.
//
// The HTTP transport is linked only if usesHTTP is set, because net/http is large.
func newOverlay(usesHTTP bool) (overlay, error) {
	sources, err := standardLibrary()
	if err != nil {
		return overlay{}, err
	}
	files := overlay{Replace: map[string]string{}, sources: sources}
	if usesHTTP {
		source := fmt.Sprintf("package main\n\nimport _ %q\n", modulePath+"/bindings/transport")
		if err := files.add(filepath.Join(mainPackage, "link_transport.go"), source); err != nil {
			return overlay{}, err
		}
	}
	return files, files.apply(replacements)
}

// apply makes the replacements. If one of the functions is missing, it makes none.
func (o overlay) apply(replacements []replacement) error {
	edited := map[string]string{}
	for _, r := range replacements {
		if edited[r.file] == "" {
			// A file that can't be read is reported as lacking the function.
			source, _ := os.ReadFile(filepath.Join(o.sources, r.file))
			edited[r.file] = string(source)
		}
		renamed, err := r.renameOriginal(edited[r.file])
		if err != nil {
			return err
		}
		edited[r.file] = renamed
	}
	for file, source := range edited {
		if err := o.add(filepath.Join(o.sources, file), source); err != nil {
			return err
		}
		additions, err := fs.Glob(os.DirFS(overlayDir), path.Join(path.Dir(file), "*.go"))
		if err != nil {
			return err
		}
		for _, addition := range additions {
			o.Replace[filepath.Join(o.sources, addition)] = filepath.Join(overlayDir, addition)
		}
	}
	return nil
}

// write returns the file to pass to `go build -overlay`.
func (o overlay) write() (string, error) {
	text, err := json.Marshal(o)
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

// renameOriginal returns source with the function renamed from `name` to `originalName`.
func (r replacement) renameOriginal(source string) (string, error) {
	prefix := "\nfunc " + r.receiver
	before, after, found := strings.Cut(source, prefix+r.function+"(")
	if !found {
		return "", fmt.Errorf("this version of Go isn't supported, because %s has no function %s: "+
			"install the version that go.mod names", r.file, r.function)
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
