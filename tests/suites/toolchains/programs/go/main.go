// Repeats its standard input, by way of a temporary file.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
)

func main() {
	times := flag.Int("times", 1, "how often to repeat the input")
	flag.Parse()

	leftovers := must(os.ReadDir(os.TempDir()))
	file := must(os.CreateTemp("", "input"))
	must(io.Copy(file, os.Stdin))
	text := string(must(os.ReadFile(file.Name())))
	fmt.Printf("%s %q: %s, %d leftovers", os.Args[0], flag.Args(), strings.Repeat(text, *times), len(leftovers))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
