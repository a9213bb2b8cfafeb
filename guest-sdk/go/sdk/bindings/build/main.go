// Command build compiles a handler to a core module that jobq can load. `jobq plugin build` runs it:
//
//	go run ./jobq/bindings/build OUT.wasm PACKAGE_DIR WORK_DIR
//
// WORK_DIR holds the intermediate files of this handler. Flags for `go build`, such as -tags, go in GOFLAGS.
package main

import (
	_ "embed"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// bindingsPath is the import path of this command's parent directory.
const bindingsPath = "plugin.local/jobq/bindings"

// componentType describes the module's imports and exports. jobq needs it to turn the module into a component.
//
//go:embed component-type.section
var componentType []byte

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: go run ./jobq/bindings/build OUT.wasm PACKAGE_DIR WORK_DIR")
		os.Exit(2)
	}
	if err := build(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func build(output, packageDir, workDir string) error {
	workDir, err := filepath.Abs(workDir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(workDir, 0o755); err != nil {
		return err
	}
	packageDir, err = filepath.Abs(packageDir)
	if err != nil {
		return err
	}
	tools, err := findToolchain(workDir)
	if err != nil {
		return err
	}
	handler, err := tools.describe(packageDir)
	if err != nil {
		return err
	}

	files, err := standardLibraryChanges(filepath.Join(tools.root, "src"))
	if err != nil {
		return err
	}
	files[handler.entryFile()] = handler.entrySource(false)
	overlayFile, err := files.write(workDir)
	if err != nil {
		return err
	}

	// Without paths and commits, the same sources always give the same module.
	flags := []string{"-buildmode=c-shared", "-trimpath", "-buildvcs=false", "-overlay", overlayFile}
	ignoresStatus, err := tools.ignoresStatus(flags, packageDir)
	if err != nil {
		return err
	}
	if ignoresStatus {
		files[handler.entryFile()] = handler.entrySource(true)
		if _, err := files.write(workDir); err != nil {
			return err
		}
	}
	core := filepath.Join(workDir, "core.wasm")
	flags = append(flags, "-o", core)
	if _, err := tools.run("build", flags, packageDir); err != nil {
		return err
	}
	return finish(core, output)
}

// A toolchain is an installation of Go.
type toolchain struct {
	// root is its GOROOT.
	root string
}

// findToolchain returns the toolchain that `go` selects for the module.
func findToolchain(workDir string) (toolchain, error) {
	printed, err := exec.Command("go", "env", "GOROOT", "GOMODCACHE").Output()
	if err != nil {
		return toolchain{}, fmt.Errorf("`go env` failed: %w", err)
	}
	root, moduleCache, _ := strings.Cut(strings.TrimSpace(string(printed)), "\n")
	if moduleCache == "" || !strings.HasPrefix(root, moduleCache+string(filepath.Separator)) {
		return toolchain{root}, nil
	}

	// go.mod asks for a newer Go, which `go` has downloaded to its module cache. It allows no overlay under that path.
	link := filepath.Join(workDir, "goroot")
	if err := os.RemoveAll(link); err != nil {
		return toolchain{}, err
	}
	return toolchain{link}, os.Symlink(root, link)
}

// run runs a subcommand of go on a package, for WebAssembly, and returns its stdout.
func (tools toolchain) run(subcommand string, flags []string, packageDir string) ([]byte, error) {
	arguments := slices.Concat([]string{subcommand}, flags, []string{packageDir})
	command := exec.Command(filepath.Join(tools.root, "bin", "go"), arguments...)
	// The newer implementation of encoding/json adds 1 MB. Later entries win, so the user's GOEXPERIMENT overrides this
	// one.
	defaults := []string{"GOEXPERIMENT=nojsonv2"}
	required := []string{"GOOS=wasip1", "GOARCH=wasm", "GOROOT=" + tools.root, "GOTOOLCHAIN=local"}
	command.Env = slices.Concat(defaults, os.Environ(), required)
	command.Stderr = os.Stderr
	stdout, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("`go %s` failed: %w", subcommand, err)
	}
	return stdout, nil
}

// A mainPackage is a handler, as `go list` describes it.
type mainPackage struct {
	Name    string
	Dir     string
	GoFiles []string
	Deps    []string
}

func (tools toolchain) describe(packageDir string) (mainPackage, error) {
	var handler mainPackage
	// With -e, errors in the sources are left to `go build`.
	listed, err := tools.run("list", []string{"-e", "-json=Name,Dir,GoFiles,Deps"}, packageDir)
	if err != nil {
		return handler, err
	}
	if err := json.Unmarshal(listed, &handler); err != nil {
		return handler, fmt.Errorf("failed to read the output of `go list`: %w", err)
	}
	if handler.Name != "main" || len(handler.GoFiles) == 0 {
		return handler, fmt.Errorf("%s has no `package main` for GOOS=wasip1 in this module", packageDir)
	}
	return handler, nil
}

// entryFile returns the path of the file that the build adds to the package. Its name sorts last, so that its init
// function is the last one to run.
func (handler mainPackage) entryFile() string {
	return filepath.Join(handler.Dir, slices.Max(handler.GoFiles)+".jobq.go")
}

// entrySource links the bindings, and hands them the main function, which Go doesn't call in a library.
func (handler mainPackage) entrySource(ignoresStatus bool) string {
	imports := fmt.Sprintf("import jobq_export %q\n", bindingsPath+"/export_jobq_handler_handler")
	imports += fmt.Sprintf("import _ %q\n", bindingsPath+"/wit_exports")
	// These packages are large, so only the handlers that need them link them.
	if slices.Contains(handler.Deps, "net") {
		imports += fmt.Sprintf("import _ %q\n", bindingsPath+"/sockets")
	}
	if slices.Contains(handler.Deps, "net/http") {
		imports += fmt.Sprintf("import _ %q\n", bindingsPath+"/transport")
	}
	return "package main\n\n" + imports + fmt.Sprintf("\nfunc init() { jobq_export.Start(main, %t) }\n", ignoresStatus)
}

// finish writes the module to output, with componentType appended. It leaves core unchanged, because `go build` reuses
// an output that looks up to date.
func finish(core, output string) error {
	module, err := os.ReadFile(core)
	if err != nil {
		return err
	}
	const customSection = 0
	module = append(module, customSection)
	module = binary.AppendUvarint(module, uint64(len(componentType)))
	module = append(module, componentType...)
	return os.WriteFile(output, module, 0o644)
}
