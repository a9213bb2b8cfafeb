package os

import (
	"internal/poll"
	"syscall"
)

// open reports a full table of descriptors as other systems do. The adapter to WASI 0.2 calls it "out of memory".
// This can go when the adapter returns EMFILE.
func open(path string, flag int, perm uint32) (int, poll.SysFile, error) {
	fd, file, err := originalOpen(path, flag, perm)
	if err == syscall.ENOMEM {
		err = syscall.EMFILE
	}
	return fd, file, err
}
