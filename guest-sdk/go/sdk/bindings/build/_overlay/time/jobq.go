package time

import "syscall"

// Go knows no place for time zones on wasip1. These are jobq's, so that a handler agrees with its schedule.
func init() {
	platformZoneSources = []string{"/usr/share/zoneinfo/"}
}

// initLocal takes the local time zone from the variable TZ, as on Unix. The original always uses UTC. This can go
// when the original reads TZ on wasip1.
func initLocal() {
	name, _ := syscall.Getenv("TZ")
	if name != "" && name[0] == ':' {
		name = name[1:]
	}
	localLoc.name = "UTC"
	if name == "" {
		return
	}
	if zone, err := loadLocation(name, platformZoneSources); err == nil {
		localLoc = *zone
	}
}
