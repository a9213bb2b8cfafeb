package main

import (
	"testing"
	"time"
)

func TestNextAt3AM(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2030, 1, day, hour, 0, 0, 0, time.UTC) }
	for now, expected := range map[time.Time]time.Time{at(1, 2): at(1, 3), at(1, 3): at(2, 3), at(1, 23): at(2, 3)} {
		if next := nextAt3AM(now); !next.Equal(expected) {
			t.Errorf("after %v: got %v", now, next)
		}
	}
}
