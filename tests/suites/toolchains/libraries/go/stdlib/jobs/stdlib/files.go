package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"plugin.local/jobq"
)

var files = map[string]check{
	"temporary_files": func(*jobq.Context, Payload) any {
		dir := must(os.MkdirTemp("", "work-*"))
		file := must(os.CreateTemp(dir, "*.txt"))
		must(file.WriteString("one"))
		must(0, errors.Join(file.Sync(), file.Close(), os.Rename(file.Name(), dir+"/done")))
		appended := must(os.OpenFile(dir+"/done", os.O_APPEND|os.O_WRONLY, 0))
		must(appended.WriteString(" two"))
		must(0, appended.Close())
		text := must(os.ReadFile(dir + "/done"))
		must(0, os.RemoveAll(dir))
		_, err := os.Stat(dir)
		return []any{string(text), errors.Is(err, fs.ErrNotExist)}
	},
	"unclosed_files": func(_ *jobq.Context, p Payload) any {
		var open []*os.File
		for {
			file, err := os.CreateTemp(p.Dir, "")
			if err != nil {
				return err
			}
			open = append(open, file)
		}
	},
	"many_files": func(_ *jobq.Context, p Payload) any {
		for i := range 5000 {
			must(0, os.WriteFile(filepath.Join(p.Dir, strconv.Itoa(i)), []byte(strconv.Itoa(i)), 0o644))
		}
		sum := 0
		for _, entry := range must(os.ReadDir(p.Dir)) {
			sum += must(strconv.Atoi(string(must(os.ReadFile(filepath.Join(p.Dir, entry.Name()))))))
		}
		return sum
	},
}
