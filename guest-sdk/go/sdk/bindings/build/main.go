// Command build compiles the handler to a core module that jobq can load. Run it in the root of the project:
//
//	go run ./bindings/build OUT.wasm [flags of `go build`]
package main

import (
	_ "embed"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	modulePath  = "plugin.local/__ident__"
	mainPackage = "./bindings"
	// workDir holds intermediate files.
	workDir = "build"
)

// componentType describes the module's imports and exports. jobq needs it to turn the module into a component.
//
//go:embed component-type.section
var componentType []byte

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./bindings/build OUT.wasm [flags of `go build`]")
		os.Exit(2)
	}
	if err := build(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func build(output string, flags []string) error {
	listed, err := runGo("list", flags, "-e", "-deps", mainPackage)
	if err != nil {
		return err
	}
	files, err := newOverlay(slices.Contains(strings.Fields(listed), "net/http"))
	if err != nil {
		return err
	}
	overlay, err := files.write()
	if err != nil {
		return err
	}
	core := filepath.Join(workDir, "core.wasm")
	_, err = runGo("build", flags, "-buildmode=c-shared", "-overlay", overlay, "-o", core, mainPackage)
	if err != nil {
		return err
	}
	return finish(core, output)
}

// runGo runs a subcommand of go for WebAssembly and returns its stdout.
func runGo(subcommand string, flags []string, args ...string) (string, error) {
	command := exec.Command("go", slices.Concat([]string{subcommand}, flags, args)...)
	// The newer implementation of encoding/json adds 1 MB. Later entries win, so the user's GOEXPERIMENT overrides this
	// one.
	command.Env = slices.Concat([]string{"GOEXPERIMENT=nojsonv2"}, os.Environ(), []string{"GOOS=wasip1", "GOARCH=wasm"})
	command.Stderr = os.Stderr
	stdout, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("`go %s` failed: %w", subcommand, err)
	}
	return string(stdout), nil
}

// finish appends componentType to the module and replaces output atomically. It leaves core unchanged, because
// `go build` reuses an output that looks up to date.
func finish(core, output string) error {
	module, err := os.ReadFile(core)
	if err != nil {
		return err
	}
	const customSection = 0
	module = append(module, customSection)
	module = binary.AppendUvarint(module, uint64(len(componentType)))
	module = append(module, componentType...)
	finished := filepath.Join(workDir, "finished.wasm")
	if err := os.WriteFile(finished, module, 0o644); err != nil {
		return err
	}
	return os.Rename(finished, output)
}
