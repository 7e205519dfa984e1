package build

// This file is also compiled into each game, so it imports only the standard library.

import (
	"io/fs"
	"path"
	"testing/fstest"
)

// pageFS is the embedded page: the entries of each directory, by its path. One fstest.MapFS for all files would search
// them for each missing name, such as an image's compressed siblings.
type pageFS map[string]fstest.MapFS

func (p pageFS) add(name string, content []byte) {
	for entry := (&fstest.MapFile{Data: content, Mode: 0o444}); name != "."; name = path.Dir(name) {
		dir := path.Dir(name)
		if p[dir] == nil {
			p[dir] = fstest.MapFS{}
		}
		p[dir][path.Base(name)] = entry
		entry = &fstest.MapFile{Mode: fs.ModeDir | 0o555}
	}
}

// Open implements fs.FS, in constant time. An open directory has no entries: ReadDir lists them.
func (p pageFS) Open(name string) (fs.File, error) {
	base := path.Base(name)
	if entry := p[path.Dir(name)][base]; entry != nil && fs.ValidPath(name) {
		return fstest.MapFS{base: entry}.Open(base)
	} else if name == "." {
		return fstest.MapFS{}.Open(name)
	}
	return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
}

// ReadDir implements fs.ReadDirFS.
func (p pageFS) ReadDir(name string) ([]fs.DirEntry, error) {
	if p[name] == nil {
		return nil, &fs.PathError{Op: "readdir", Path: name, Err: fs.ErrNotExist}
	}
	return p[name].ReadDir(".")
}
