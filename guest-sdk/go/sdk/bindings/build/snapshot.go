package main

import (
	"errors"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path"
	"runtime"
	"strings"
)

// snapshotRelease is the release of Go that is known to keep no seed or setting that the overlay doesn't renew.
const snapshotRelease = "go1.27"

// writeSnapshot writes a copy of the module that starts with the standard library initialised.
func writeSnapshot(module, output string, flags []string) error {
	if release, _, _ := strings.Cut(runtime.Version(), " "); version.Lang(release) != snapshotRelease {
		return fmt.Errorf("snapshots need %s, not %s", snapshotRelease, release)
	}
	listed, err := runGo("list", flags, "-deps", "-f", "{{if .Standard}}{{.ImportPath}}{{end}}", mainPackage)
	if err != nil {
		return err
	}
	// -E ignores PYTHONPATH and the like, and -B writes no __pycache__.
	command := exec.Command("python3", "-E", "-B", "bindings/build/snapshot", module, output)
	for name := range strings.FieldsSeq(listed) {
		command.Args = append(command.Args, symbolPrefix(name))
	}
	var reason strings.Builder
	command.Stdout, command.Stderr = os.Stderr, &reason
	if err = command.Run(); err != nil && reason.Len() > 0 {
		return errors.New(strings.TrimSpace(reason.String()))
	}
	return err
}

// symbolPrefix returns the name by which the runtime knows a package of the standard library.
func symbolPrefix(importPath string) string {
	dir, name := path.Split(importPath)
	return dir + strings.ReplaceAll(name, ".", "%2e")
}
