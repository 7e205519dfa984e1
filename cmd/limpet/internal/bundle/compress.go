package bundle

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"maps"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/andybalholm/brotli"
	"golang.org/x/sync/errgroup"
)

// compressedFormats are the extensions of files that compression does not shrink.
var compressedFormats = strings.Fields(`.png .jpg .jpeg .gif .webp .avif .mp3 .ogg .opus .m4a .aac .flac .mp4 .webm
	.woff .woff2 .zip .gz .br .zst .ktx2`)

// Compress adds NAME.gz and NAME.br for each file that they shrink by a tenth. Those that the page has already
// stay only if they have their file's content.
func (p *Page) Compress(ctx context.Context) error {
	p.dropStale()
	var mu sync.Mutex
	added := map[string][]byte{}
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for name, content := range p.Files {
		if len(content) < 256 || hasExt(name, compressedFormats...) {
			continue
		}
		for _, ext := range []string{".gz", ".br"} {
			if _, ok := p.Files[name+ext]; ok {
				continue
			}
			group.Go(func() error {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				small, err := compress(name, ext, content)
				if err == nil && len(small) <= len(content)/10*9 {
					mu.Lock()
					defer mu.Unlock()
					added[name+ext] = small
				}
				return err
			})
		}
	}
	err := group.Wait()
	maps.Copy(p.Files, added)
	return err
}

// dropStale removes the compressed siblings that differ from their file, which gateways would send in its place.
func (p *Page) dropStale() {
	for _, name := range slices.Sorted(maps.Keys(p.Files)) {
		ext := path.Ext(name)
		plain := strings.TrimSuffix(name, ext)
		if content, ok := p.Files[plain]; ok && (ext == ".gz" || ext == ".br") && !expandsTo(ext, p.Files[name], content) {
			delete(p.Files, name)
			p.Warnings = append(p.Warnings, filepath.Join(p.Dir, name)+" is not used: its content differs from the page's "+plain)
		}
	}
}

func expandsTo(ext string, small, content []byte) bool {
	var r io.Reader = brotli.NewReader(bytes.NewReader(small))
	if ext == ".gz" {
		var err error
		if r, err = gzip.NewReader(bytes.NewReader(small)); err != nil {
			return false
		}
	}
	got, err := io.ReadAll(io.LimitReader(r, int64(len(content))+1))
	return err == nil && bytes.Equal(got, content)
}

func compress(name, ext string, content []byte) ([]byte, error) {
	var out bytes.Buffer
	var w io.WriteCloser
	switch {
	case ext == ".gz":
		w = gzip.NewWriter(&out)
	case len(content) <= 2<<20 && hasExt(name, ".js", ".mjs", ".css", ".html"): // the best level takes seconds per megabyte
		w = brotli.NewWriterLevel(&out, brotli.BestCompression)
	default:
		w = brotli.NewWriterLevel(&out, brotli.DefaultCompression)
	}
	_, err := w.Write(content)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}
