// This file splits start-up in two. The build initialises the runtime and the standard library, and saves the memory
// as a snapshot. Each attempt resumes from there, and initialises all other packages.

package runtime

import (
	"internal/abi"
	"internal/goarch"
	"internal/runtime/maps"
	"unsafe"
)

// adapterMemory is what the adapter to WASI 0.2 allocates when it is first called.
const adapterMemory = 128 << 10

// isTakingSnapshot is also read by the hash functions.
//
//go:linkname isTakingSnapshot
var isTakingSnapshot bool

var snapshot struct {
	// packages are the ones to initialise for the snapshot.
	packages []string
	// variables are the environment variables that were read for the snapshot, and found to be unset.
	variables []string
	// syscallInit copies the environment and lists the granted directories.
	syscallInit *initTask
	// discardedEnd is where the snapshot's heap ended, if the attempt has reset the memory to start over.
	discardedEnd uint32
}

// readSnapshotRequest consumes the arguments `--snapshot PACKAGE...`, which only the build passes.
func readSnapshotRequest() {
	if len(argslice) > 0 && argslice[0] == "--snapshot" {
		isTakingSnapshot, snapshot.packages, argslice = true, argslice[1:], nil
	}
}

// doInit initialises only the requested packages while a snapshot is being taken.
func doInit(tasks []*initTask) {
	if !isTakingSnapshot {
		originalDoInit(tasks)
		return
	}
	for _, task := range tasks {
		name := task.packagePath()
		if name == "syscall" {
			snapshot.syscallInit = task
		}
		for _, requested := range snapshot.packages {
			if name == requested {
				doInit1(task)
			}
		}
	}
}

func (task *initTask) packagePath() string {
	firstFunction := add(unsafe.Pointer(task), goarch.PtrSize)
	return funcpkgpath(findfunc(abi.FuncPCABIInternal(*(*func())(unsafe.Pointer(&firstFunction)))))
}

// gogetenv reports the variables that a snapshot depends on.
func gogetenv(key string) string {
	noteVariable(key)
	return originalGogetenv(key)
}

//go:linkname noteVariable syscall.noteVariable
func noteVariable(name string) {
	if isTakingSnapshot {
		snapshot.variables = append(snapshot.variables, name)
	}
}

// finishSnapshot is the last call before the memory is saved. It returns the end of the part that is in use.
//
//go:wasmexport jobq_finish_snapshot
func finishSnapshot() uintptr {
	// The runtime's own goroutines run until they block.
	Gosched()
	isTakingSnapshot = false
	// Growing the memory now saves each attempt two system calls.
	bloc = uintptr(sbrk(adapterMemory))
	return bloc
}

// resume finishes start-up and returns nil. If the snapshot doesn't fit the attempt's environment, it returns the
// address of discardedEnd, for the caller to set after it has reset the memory.
//
//go:wasmexport jobq_resume
func resume() *uint32 {
	// The build's seed is no secret. All random numbers that don't come straight from the host derive from these two.
	globalRand.init = false
	randinit()
	mrandinit(getg().m)
	// Nor is its hash key. The tables that it has filled remain valid; see internal/runtime/maps/jobq.go.
	maps.AlgInit()

	originalGoenvs()
	if len(argslice) > 0 || isAnySet(snapshot.variables) {
		return &snapshot.discardedEnd
	}
	nameProgram()
	snapshot.syscallInit.state = 0
	doInit1(snapshot.syscallInit)
	doInit(firstmoduledata.inittasks)
	return nil
}

// isAnySet counts a variable that is empty as set.
func isAnySet(names []string) bool {
	for _, entry := range envs {
		for _, name := range names {
			if len(entry) > len(name) && entry[len(name)] == '=' && entry[:len(name)] == name {
				return true
			}
		}
	}
	return false
}

// osinit reuses the heap of a discarded snapshot, but not the memory above it, where the adapter keeps its state.
func osinit() {
	originalOsinit()
	if end := uintptr(snapshot.discardedEnd); end != 0 {
		memFree(unsafe.Pointer(bloc), end-bloc)
		bloc = blocMax
	}
}
