// This file replaces functions that refuse every option. It can go when Go can open sockets through WASI.

package net

import (
	"cmp"
	"syscall"
	"time"
)

// setNoDelay accepts only what the host does anyway.
func setNoDelay(_ *netFD, noDelay bool) error {
	if !noDelay {
		return syscall.ENOPROTOOPT
	}
	return nil
}

func setKeepAlive(fd *netFD, isEnabled bool) error {
	return fd.SetKeepAlive(isEnabled)
}

// For the other options, zero is Go's default, and a negative value changes nothing.

func setKeepAliveIdle(fd *netFD, idle time.Duration) error {
	if idle < 0 {
		return nil
	}
	return fd.SetKeepAliveIdle(cmp.Or(idle, defaultTCPKeepAliveIdle))
}

func setKeepAliveInterval(fd *netFD, interval time.Duration) error {
	if interval < 0 {
		return nil
	}
	return fd.SetKeepAliveInterval(cmp.Or(interval, defaultTCPKeepAliveInterval))
}

func setKeepAliveCount(fd *netFD, count int) error {
	if count < 0 {
		return nil
	}
	return fd.SetKeepAliveCount(cmp.Or(count, defaultTCPKeepAliveCount))
}
