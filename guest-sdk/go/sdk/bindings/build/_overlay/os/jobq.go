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

// chmod goes by the file's name, because the host can't change the mode of a descriptor. This can go when WASI has modes.
func (f *File) chmod(mode FileMode) error {
	if err := f.originalChmod(mode); err != nil {
		return err
	}
	return chmod(f.name, mode)
}
