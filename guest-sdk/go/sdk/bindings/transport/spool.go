//go:build wasip1

package transport

import (
	"fmt"
	"os"
	"sync"
)

// spoolMemory is the number of bytes after which a spool continues on disk.
const spoolMemory = 16 << 10

// spoolFile is shared by all spools, because a guest can open only a few files at once. It is only appended to.
var spoolFile struct {
	sync.Mutex
	file *os.File
	size int64
}

// A spool is a queue of bytes that needs little memory however long it is.
type spool struct {
	// The bytes in memory come before those on disk.
	memory []byte
	disk   []extent
}

// An extent is a part of spoolFile.
type extent struct {
	offset int64
	size   int
}

func (s *spool) isEmpty() bool {
	return len(s.memory) == 0 && len(s.disk) == 0
}

func (s *spool) isMemoryFull() bool {
	return len(s.memory) >= spoolMemory || len(s.disk) > 0
}

// write appends data and takes ownership of it.
func (s *spool) write(data []byte) error {
	switch {
	case len(data) == 0:
	case s.isEmpty():
		s.memory = data
	case !s.isMemoryFull():
		s.memory = append(s.memory, data...)
	default:
		written, err := appendToSpoolFile(data)
		if err != nil {
			return fmt.Errorf("failed to store an unread response in a temporary file: %w", err)
		}
		s.disk = append(s.disk, written)
	}
	return nil
}

// read removes bytes from the front of a spool that isn't empty.
func (s *spool) read(buffer []byte) (int, error) {
	if len(s.memory) > 0 {
		n := copy(buffer, s.memory)
		s.memory = s.memory[n:]
		return n, nil
	}
	first := &s.disk[0]
	n, err := spoolFile.file.ReadAt(buffer[:min(len(buffer), first.size)], first.offset)
	first.offset += int64(n)
	if first.size -= n; first.size == 0 {
		s.disk = s.disk[1:]
	}
	return n, err
}

func appendToSpoolFile(data []byte) (extent, error) {
	spoolFile.Lock()
	defer spoolFile.Unlock()
	if spoolFile.file == nil {
		file, err := os.CreateTemp("", "responses-")
		if err != nil {
			return extent{}, err
		}
		// If this fails, the file is still removed with the attempt's /tmp.
		_ = os.Remove(file.Name())
		spoolFile.file = file
	}
	written := extent{spoolFile.size, len(data)}
	spoolFile.size += int64(len(data))
	_, err := spoolFile.file.WriteAt(data, written.offset)
	return written, err
}
