package sim

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/internal/node/daemon"
)

// sharedMemory is one process's access to the shared memory of its machine, which is a real directory. The zero value
// is that of a process without any.
//
// The goroutines of a killed process keep running, and must not change what its successor finds. So a process reaches
// the directory through a symbolic link of its own, which detach removes.
type sharedMemory struct {
	dir, link string
	prefix    string // of the name of the host's file
}

// attachMemory returns the shared memory of a node's process. label is unique to that process.
func (s *simulation) attachMemory(n *node, label string) *sharedMemory {
	if !n.host || s.dir == "" || daemon.CanRestartInPlace() != nil {
		return &sharedMemory{}
	}
	m := &sharedMemory{
		dir: filepath.Join(s.dir, "memory-of-"+cmp.Or(n.beside, n).name), link: filepath.Join(s.dir, "memory-"+label),
		prefix: "limpet-" + n.name + "-",
	}
	m.must(os.MkdirAll(m.dir, 0o700))
	m.must(os.Symlink(m.dir, m.link))
	return m
}

// must panics if the real file system has failed. In real time, a host can remove its file at any moment.
func (m *sharedMemory) must(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		panic(fmt.Sprint("shared memory: ", err))
	}
}

// detach ends the process's access, also through the file that it has open.
func (m *sharedMemory) detach() {
	if m.link != "" {
		m.must(os.Remove(m.link))
		m.replace(func(data []byte) []byte { return data })
	}
}

// replace replaces the host's file, if there is one, by a new file with other data. Nil removes it.
func (m *sharedMemory) replace(change func(data []byte) []byte) {
	if m.dir == "" {
		return
	}
	entries, err := os.ReadDir(m.dir)
	m.must(err)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), m.prefix) {
			continue
		}
		path := filepath.Join(m.dir, e.Name())
		data, err := os.ReadFile(path)
		m.must(err)
		m.must(os.Remove(path))
		if data = change(data); data != nil {
			m.must(os.WriteFile(path, data, 0o600))
		}
	}
}

func (m *sharedMemory) erase() { m.replace(func([]byte) []byte { return nil }) }

// memoryPage is the alignment of the header, the rooms and the index in a host's file.
const memoryPage = 4096

// damage removes the host's file, truncates it, or flips a bit near the start of a page, where the data is.
func (m *sharedMemory) damage(r random) (how string) {
	m.replace(func(data []byte) []byte {
		if len(data) == 0 || r.oneIn(8) {
			how = "the file is gone"
			return nil
		}
		at := min(r.IntN(len(data)/memoryPage+1)*memoryPage+r.IntN(200), len(data)-1)
		if r.oneIn(8) {
			how = fmt.Sprintf("the file ends at byte %d of %d", at, len(data))
			return data[:at]
		}
		how = fmt.Sprintf("a bit flips in byte %d of %d", at, len(data))
		data[at] ^= 1 << r.IntN(8)
		return data
	})
	return cmp.Or(how, "there is no file")
}
