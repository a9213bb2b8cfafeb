package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// sdkPath is the import path of the SDK.
const sdkPath = "plugin.local/jobq"

// A listedPackage is a package as `go list` describes it.
type listedPackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	Deps       []string
	// Export is the file with the package's compiled declarations.
	Export string
}

// ignoresStatus reports whether the program reads the Result of a jobq.FinishedJob, but never its Status or Error. At run
// time, nothing shows which fields are read.
func (tools toolchain) ignoresStatus(buildFlags []string, packageDir string) (bool, error) {
	flags := append(slices.Clone(buildFlags), "-deps", "-export", "-json=ImportPath,Dir,GoFiles,Deps,Export")
	listed, err := tools.run("list", flags, packageDir)
	if err != nil {
		return false, err
	}
	packages := map[string]listedPackage{}
	for decoder := json.NewDecoder(bytes.NewReader(listed)); decoder.More(); {
		var each listedPackage
		if err := decoder.Decode(&each); err != nil {
			return false, fmt.Errorf("failed to read the output of `go list`: %w", err)
		}
		packages[each.ImportPath] = each
	}

	positions := token.NewFileSet()
	open := func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) }
	// Errors are ignored, because the program has compiled, and only the file that the build adds is missing.
	checker := types.Config{Importer: importer.ForCompiler(positions, "gc", open), Error: func(error) {}}
	info := types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
	for path, each := range packages {
		if slices.Contains(each.Deps, sdkPath) && !strings.HasPrefix(path, sdkPath+"/") {
			_, _ = checker.Check(path, positions, each.parse(positions), &info)
		}
	}
	fields := finishedJobFields(info)
	return fields["Result"] && !fields["Status"] && !fields["Error"], nil
}

func (each listedPackage) parse(positions *token.FileSet) []*ast.File {
	var files []*ast.File
	for _, name := range each.GoFiles {
		if file, err := parser.ParseFile(positions, filepath.Join(each.Dir, name), nil, 0); err == nil {
			files = append(files, file)
		}
	}
	return files
}

// finishedJobFields returns the names of the fields of FinishedJob that the code selects.
func finishedJobFields(info types.Info) map[string]bool {
	names := map[string]bool{}
	for _, selection := range info.Selections {
		field, isField := selection.Obj().(*types.Var)
		if isField && field.Pkg() != nil && field.Pkg().Path() == sdkPath && isOfFinishedJob(field) {
			names[field.Name()] = true
		}
	}
	return names
}

func isOfFinishedJob(field *types.Var) bool {
	declared := field.Pkg().Scope().Lookup("FinishedJob")
	if declared == nil {
		return false
	}
	found, _, _ := types.LookupFieldOrMethod(declared.Type(), false, field.Pkg(), field.Name())
	return found == field.Origin()
}
