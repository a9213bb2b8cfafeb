//go:build wasip1

// Package hostcall has the rules for passing values to and from the host.
package hostcall

import (
	"strings"
	_ "unsafe" // for go:linkname

	"plugin.local/jobq/bindings/wit/runtime"
)

// Uninterrupted calls a function during which no other goroutine runs and no garbage is collected. It must not block.
//
//go:linkname Uninterrupted runtime.uninterrupted
var Uninterrupted func(func())

// SetFrozen starts or ends an Uninterrupted period that may last from one call by the host to the next.
//
//go:linkname SetFrozen runtime.setFrozen
var SetFrozen func(bool)

// Receive makes a call whose result may contain a string or a list, for which the host allocates memory in the guest.
//
// The garbage collector must not run meanwhile: it reads the clock, and a guest that calls the host while the host is
// passing it a value traps with "cannot leave component instance". Other goroutines must not run either, because they
// would unpin the memory before the result refers to it.
func Receive[T any](call func() T) (result T) {
	Uninterrupted(func() {
		result = call()
		runtime.Unpin()
	})
	return result
}

// Text replaces invalid UTF-8, which Go allows in a string, but which traps when it is passed to the host.
func Text(text string) string {
	return strings.ToValidUTF8(text, "\uFFFD")
}
