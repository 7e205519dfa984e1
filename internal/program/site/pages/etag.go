package pages

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/singleflight"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
)

// maxETags is the maximum number of files whose ETag is remembered. Beyond it, the oldest is computed again when needed.
const maxETags = 1 << 16

// etags caches the hashes of files' contents.
type etags struct {
	hashing singleflight.Group

	mu    sync.Mutex
	known recent.Map[string, etag] // by name; guarded by mu
}

type etag struct {
	info fs.FileInfo // of the file that was hashed
	text string
}

func newETags() *etags { return &etags{known: recent.NewMap[string, etag](maxETags)} }

// describes reports whether e is the ETag of a file. Reproducible builds give all files the same time, so a file on disk
// must also be the same file.
func (e etag) describes(info fs.FileInfo) bool {
	return e.info != nil && e.info.Size() == info.Size() && e.info.ModTime().Equal(info.ModTime()) &&
		(info.Sys() == nil || os.SameFile(e.info, info))
}

// of returns the ETag of f. It may change f's offset.
func (t *etags) of(f *file) (string, error) {
	t.mu.Lock()
	e, _ := t.known.Get(f.name)
	t.mu.Unlock()
	for !e.describes(f.info) { // a concurrent request may hash another version of the file
		own := false
		v, err, _ := t.hashing.Do(f.name, func() (any, error) {
			own = true
			return t.hash(f)
		})
		if e = v.(etag); own {
			return e.text, err
		}
	}
	return e.text, nil
}

func (t *etags) hash(f *file) (etag, error) {
	sum := xxhash.New()
	if _, err := io.Copy(sum, f); err != nil {
		return etag{}, err
	}
	e := etag{f.info, fmt.Sprintf(`"%016x"`, sum.Sum64())}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known.Put(f.name, e)
	return e, nil
}
