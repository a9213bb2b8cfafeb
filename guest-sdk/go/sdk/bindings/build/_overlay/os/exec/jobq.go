package exec

import "errors"

// Start says why it can't work. The original blames a missing executable or /dev/null. This can go when the
// original reports that WASI has no processes.
func (c *Cmd) Start() error {
	cause := errors.New("a jobq handler can't start processes: run the job in an external worker")
	return &Error{Name: c.Path, Err: cause}
}
