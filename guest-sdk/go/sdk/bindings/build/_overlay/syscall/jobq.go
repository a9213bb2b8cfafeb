package syscall

// WASI has no file modes, so Go drops them, and a file that is created as private would be readable by everyone. These
// functions pass the mode to jobq instead. They can go when WASI has modes.

import (
	"sync"
	"unsafe"
)

// The cases of `status` in jobq:files/modes.
const (
	modeDone = iota
	modeNotGranted
	modeExists
	modeNotFound
	modeDenied
)

// readableByOthers are the permissions that a new file has unless its mode takes them away.
const readableByOthers = 0o044

//go:wasmimport jobq:files/modes create
func createWithMode(path string, mode, isDirectory uint32) uint32

//go:wasmimport jobq:files/modes set
func setMode(path string, mode uint32) uint32

func absolute(path string) string {
	if isAbs(path) {
		return path
	}
	return joinPath(cwd, path)
}

// IsPrivate reports whether a mode keeps other users from reading. It is exported for internal/syscall/unix.
func IsPrivate(mode uint32) bool {
	return mode&readableByOthers != readableByOthers
}

// openedPaths has the absolute path by which each descriptor was opened, because jobq takes no descriptors.
var openedPaths sync.Map

func openedPath(fd int32) string {
	for _, preopen := range preopens {
		if preopen.fd == fd {
			return absolute(preopen.name)
		}
	}
	stored, _ := openedPaths.Load(fd)
	path, _ := stored.(string)
	return path
}

// PathAt returns the absolute path of a name in an open directory. It fails if the directory has been moved since it
// was opened. It is exported for internal/syscall/unix.
func PathAt(dirFd int, name string) (string, error) {
	var opened, current Stat_t
	if err := Fstat(dirFd, &opened); err != nil {
		return "", err
	}
	dir := openedPath(int32(dirFd))
	if Stat(dir, &current) != nil || current.Dev != opened.Dev || current.Ino != opened.Ino {
		return "", EACCES
	}
	return joinPath(dir, name), nil
}

func openat(dirFd int32, namePtr *byte, nameLen size, flags int, perm uint32) (int, error) {
	name := unsafe.String(namePtr, nameLen)
	open := func(flags int) (int, error) {
		fd, err := originalOpenat(dirFd, namePtr, nameLen, flags, perm)
		if err == nil {
			openedPaths.Store(int32(fd), joinPath(openedPath(dirFd), name))
		}
		return fd, err
	}
	var existing Stat_t
	if flags&O_CREAT == 0 || !IsPrivate(perm) ||
		path_filestat_get(dirFd, 0, namePtr, nameLen, unsafe.Pointer(&existing)) != ENOENT {
		return open(flags)
	}
	path, err := PathAt(int(dirFd), name)
	if err != nil {
		return -1, err
	}
	switch createWithMode(path, perm, 0) {
	case modeDone:
		return open(flags &^ O_EXCL)
	case modeDenied:
		return -1, EACCES
	case modeNotGranted:
		fd, err := open(flags)
		// A file in /tmp keeps its mode when it is moved to a granted directory.
		setMode(path, perm)
		return fd, err
	default:
		return open(flags)
	}
}

func Close(fd int) error {
	openedPaths.Delete(int32(fd))
	return originalClose(fd)
}

func Mkdir(path string, perm uint32) error {
	if path == "" || !IsPrivate(perm) {
		return originalMkdir(path, perm)
	}
	switch createWithMode(absolute(path), perm, 1) {
	case modeDone:
		return nil
	case modeDenied:
		return EACCES
	}
	err := originalMkdir(path, perm)
	if err == nil {
		setMode(absolute(path), perm)
	}
	return err
}

func Chmod(path string, mode uint32) error {
	if err := originalChmod(path, mode); err != nil {
		return err
	}
	if setMode(absolute(path), mode) != modeDone && IsPrivate(mode) {
		return EPERM
	}
	return nil
}

// setDefaultMode reports the usual modes instead of private ones, so that copying a file's mode doesn't hide the copy.
func setDefaultMode(st *Stat_t) {
	st.Mode = 0o644
	if st.Filetype == FILETYPE_DIRECTORY {
		st.Mode = 0o755
	}
}
