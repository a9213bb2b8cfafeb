// Uses the file system in the way that its first argument names, and ignores missing files as Go programs often do.
package main

import (
	"fmt"
	"io"
	"log"
	"mime"
	"os"
	"path/filepath"
	"time"
)

func main() {
	operand := os.Args[2]
	switch os.Args[1] {
	case "zone":
		fmt.Print(time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC).In(must(time.LoadLocation(operand))))
	case "read":
		fmt.Printf("%x", must(io.ReadAll(io.LimitReader(must(os.Open(operand)), 16))))
	case "mime":
		fmt.Print(mime.TypeByExtension(operand))
	case "glob":
		fmt.Print(must(filepath.Glob(operand)))
	case "remove":
		fmt.Print(os.RemoveAll(operand))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
