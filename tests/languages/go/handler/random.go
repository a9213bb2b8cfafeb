package handler

import (
	cryptorand "crypto/rand"
	"fmt"
	"hash/maphash"
	"maps"
	oldrand "math/rand"
	"math/rand/v2"
	"slices"
	"time"
)

var drawnAtStart = draw()

// draw returns a value from each source of randomness that the build's snapshot could freeze.
func draw() []string {
	keys := map[int]bool{}
	ready := make(chan bool)
	close(ready)
	var selected []bool
	for key := range 100 {
		keys[key] = true
		select {
		case <-ready:
			selected = append(selected, true)
		case <-ready:
			selected = append(selected, false)
		}
	}
	return []string{
		cryptorand.Text(),
		fmt.Sprint(rand.Uint64()),
		fmt.Sprint(oldrand.Uint64()),
		fmt.Sprint(oldrand.New(oldrand.NewSource(time.Now().UnixNano())).Uint64()),
		fmt.Sprint(maphash.String(maphash.MakeSeed(), "text")),
		fmt.Sprint(slices.Collect(maps.Keys(keys))),
		fmt.Sprint(selected),
	}
}
