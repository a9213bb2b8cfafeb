package handler

import (
	"strings"

	"plugin.local/stdlib/jobq"
)

// The compiler folds these into one 8 MB constant, with more separate non-zero bytes than a module can have data segments.
const (
	zeros  = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	marks1 = "x" + zeros + zeros + zeros + zeros + zeros + zeros + zeros
	marks2 = marks1 + marks1 + marks1 + marks1 + marks1 + marks1 + marks1
	marks3 = marks2 + marks2 + marks2 + marks2 + marks2 + marks2 + marks2
	marks4 = marks3 + marks3 + marks3 + marks3 + marks3 + marks3 + marks3
	marks5 = marks4 + marks4 + marks4 + marks4 + marks4 + marks4 + marks4
	marks6 = marks5 + marks5 + marks5 + marks5 + marks5 + marks5 + marks5
	marks7 = marks6 + marks6 + marks6 + marks6 + marks6 + marks6 + marks6
)

var sparse = map[string]check{
	"sparse_data": func(*jobq.Context, Payload) any { return []any{isResumed, strings.Count(marks7, "x")} },
}
