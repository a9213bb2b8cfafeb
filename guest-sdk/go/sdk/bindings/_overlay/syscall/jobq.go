package syscall

// noteVariable is implemented in the runtime's jobq_snapshot.go.
func noteVariable(name string)

// Getenv reports the variables that a snapshot depends on.
func Getenv(key string) (value string, found bool) {
	noteVariable(key)
	return originalGetenv(key)
}

// SetNonblock fails for the standard streams, as the adapter to WASI 0.2 does, but without calling the host. Start-up
// tries it on all three.
func SetNonblock(fd int, nonblocking bool) error {
	if fd <= Stderr {
		return EBADF
	}
	return originalSetNonblock(fd, nonblocking)
}
