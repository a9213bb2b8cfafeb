package syscall

// WASI has no file modes, so Go drops them, and a file that is created as private would be readable by everyone. These
// functions pass the mode to jobq instead. They can go when WASI has modes.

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

func Open(path string, flags int, perm uint32) (int, error) {
	var existing Stat_t
	if flags&O_CREAT == 0 || perm&readableByOthers == readableByOthers || Lstat(path, &existing) != ENOENT {
		return originalOpen(path, flags, perm)
	}
	switch createWithMode(absolute(path), perm, 0) {
	case modeDone:
		return originalOpen(path, flags&^O_EXCL, perm)
	case modeDenied:
		return -1, EACCES
	case modeNotGranted:
		fd, err := originalOpen(path, flags, perm)
		// A file in /tmp keeps its mode when it is moved to a granted directory.
		setMode(absolute(path), perm)
		return fd, err
	default:
		return originalOpen(path, flags, perm)
	}
}

func Mkdir(path string, perm uint32) error {
	if path == "" || perm&readableByOthers == readableByOthers {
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
	if setMode(absolute(path), mode) != modeDone && mode&readableByOthers != readableByOthers {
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
