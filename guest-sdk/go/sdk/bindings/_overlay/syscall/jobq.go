package syscall

// noteVariable is implemented in the runtime's jobq_snapshot.go.
func noteVariable(name string)

// Getenv reports the variables that a snapshot depends on.
func Getenv(key string) (value string, found bool) {
	noteVariable(key)
	return originalGetenv(key)
}
