package handler

import (
	"fmt"
	"hash/maphash"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"unicode"

	"plugin.local/stdlib/jobq"
)

// seedEraser makes a hash independent of its seed under the build's key, whose second word is "kETs".
var seedEraser = func() string {
	var text strings.Builder
	for index := range 100 {
		fmt.Fprintf(&text, "kETs%04d", index*97)
	}
	return text.String() + "kETs"
}()

// hashing checks that an attempt has its own hash key, and that the snapshot's tables still work.
var hashing = map[string]check{
	"hash_key": func(*jobq.Context, Payload) any {
		hash := func() uint64 { return maphash.Comparable(maphash.MakeSeed(), seedEraser+"0000") }
		return []bool{isResumed, hash() != hash()}
	},
	"flooded_new_tables": func(*jobq.Context, Payload) any {
		var concurrent sync.Map
		return []any{isResumed, flood(map[string]int{}), countColliding(func(key string) bool {
			concurrent.Store(key, true)
			_, found := concurrent.Load(key)
			return found
		})}
	},
	"flooded_snapshot_tables": func(*jobq.Context, Payload) any {
		address := netip.IPv6Loopback()
		zones := countColliding(func(zone string) bool { return address.WithZone(zone) == address.WithZone(zone) })
		scripts := maps.Clone(unicode.Scripts)
		added := flood(unicode.Scripts)
		maps.DeleteFunc(unicode.Scripts, func(name string, _ *unicode.RangeTable) bool { return scripts[name] == nil })
		return []any{isResumed, zones, added, maps.Equal(scripts, unicode.Scripts), scripts["Greek"] == unicode.Greek}
	},
	"emptied_snapshot_tables": func(*jobq.Context, Payload) any {
		clear(unicode.Scripts)
		for name := range unicode.Categories {
			delete(unicode.Categories, name)
		}
		left := len(unicode.Scripts) + len(unicode.Categories)
		return []any{isResumed, left, flood(unicode.Scripts), flood(unicode.Categories)}
	},
}

// flood inserts colliding keys, and returns how many it finds again.
func flood[V any](table map[string]V) int {
	return countColliding(func(key string) bool {
		table[key] = *new(V)
		_, found := table[key]
		return found
	})
}

// countColliding returns for how many of 1000 keys test succeeds. They all collide under the build's key.
func countColliding(test func(key string) bool) (count int) {
	for index := range 1000 {
		if test(fmt.Sprintf("%s%04d", seedEraser, index)) {
			count++
		}
	}
	return count
}
