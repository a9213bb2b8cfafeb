// This file lets each attempt choose a new key for the hash function, although the snapshot has tables that are already
// filled. The build records every hash that it computes. An attempt reuses those, and hashes all else with its own key.

package maps

import "unsafe"

//go:linkname isTakingSnapshot runtime.isTakingSnapshot
var isTakingSnapshot bool

type hashRecord struct {
	seed, hash uint32
	input      string
	next       *hashRecord
}

var (
	// recordedSeeds is a Bloom filter that spares nearly all other tables the search of hashRecords.
	recordedSeeds [256]uint64
	// hashRecords doesn't grow during an attempt, so it needs no secret key of its own.
	hashRecords [512]*hashRecord
)

func memHashFallback(p unsafe.Pointer, seed, size uintptr) uintptr {
	if needsRecords(seed) {
		return recordedHash(p, seed, size)
	}
	return originalMemHashFallback(p, seed, size)
}

func memHash32Fallback(k uint32, seed uintptr) uintptr {
	if needsRecords(seed) {
		return recordedHash(unsafe.Pointer(&k), seed, unsafe.Sizeof(k))
	}
	return originalMemHash32Fallback(k, seed)
}

func memHash64Fallback(k uint64, seed uintptr) uintptr {
	if needsRecords(seed) {
		return recordedHash(unsafe.Pointer(&k), seed, unsafe.Sizeof(k))
	}
	return originalMemHash64Fallback(k, seed)
}

func needsRecords(seed uintptr) bool {
	return isTakingSnapshot || *seedWord(seed)&(1<<(seed%64)) != 0
}

func seedWord(seed uintptr) *uint64 {
	return &recordedSeeds[seed/64%uintptr(len(recordedSeeds))]
}

// recordedHash returns the build's hash for exactly this seed and input. If there is none, it uses the current key.
func recordedHash(p unsafe.Pointer, seed, size uintptr) uintptr {
	input := unsafe.Slice((*byte)(p), size)
	bucket := recordBucket(seed, input)
	for record := *bucket; record != nil; record = record.next {
		if record.seed == uint32(seed) && record.input == string(input) {
			return uintptr(record.hash)
		}
	}
	hash := originalMemHashFallback(p, seed, size)
	if isTakingSnapshot {
		*seedWord(seed) |= 1 << (seed % 64)
		*bucket = &hashRecord{seed: uint32(seed), hash: uint32(hash), input: string(input), next: *bucket}
	}
	return hash
}

func recordBucket(seed uintptr, input []byte) **hashRecord {
	index := seed + uintptr(len(input))
	for _, b := range input[:min(len(input), 4)] {
		index = index*31 + uintptr(b)
	}
	return &hashRecords[index%uintptr(len(hashRecords))]
}
