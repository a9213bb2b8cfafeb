package unix

// os.Root calls these functions, which pass the mode on to package syscall. They can go when WASI has modes.

import "syscall"

func Mkdirat(dirfd int, name string, mode uint32) error {
	if name == "" || !syscall.IsPrivate(mode) {
		return originalMkdirat(dirfd, name, mode)
	}
	path, err := syscall.PathAt(dirfd, name)
	if err != nil {
		return err
	}
	return syscall.Mkdir(path, mode)
}

// Fchmodat can ignore its flags, because jobq never follows a symbolic link.
func Fchmodat(dirfd int, name string, mode uint32, _ int) error {
	path, err := syscall.PathAt(dirfd, name)
	if err != nil {
		return err
	}
	return syscall.Chmod(path, mode)
}
