// Command finish keeps the build.sh of older projects working. That script compiles the handler without the overlay and
// then calls this command, which discards the result and builds it properly.
//
//	finish CORE.wasm OUT.wasm
package main

import (
	"fmt"
	"os"
	"os/exec"
)

func main() {
	output := os.Args[len(os.Args)-1]
	fmt.Fprintf(os.Stderr, "warning: build.sh is out of date, so its flags for `go build` are ignored; "+
		"replace its last two commands with `go run ./bindings/build %s [FLAGS]`\n", output)
	build := exec.Command("go", "run", "./bindings/build", output)
	build.Stderr = os.Stderr
	if build.Run() != nil {
		os.Exit(1)
	}
}
