package cli

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"io"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// exportedFile is a room in a file that may be edited. Base is the state once more, compressed and in base64, so that
// editors and their search and replace leave it alone. An import compares the two to find the edit.
type exportedFile struct {
	api.Exported
	Base string `json:"base,omitempty"`
}

// baseWriter adds bases to exports. Its compressor is large, so use one for many rooms.
type baseWriter struct {
	omit       bool
	compressor *flate.Writer
}

// newBaseWriter returns a baseWriter for an output. On a terminal, it omits the bases.
func newBaseWriter(out io.Writer) *baseWriter { return &baseWriter{omit: isTerminal(out)} }

func (w *baseWriter) file(s api.Exported) exportedFile {
	if w.omit || s.State == nil {
		return exportedFile{Exported: s}
	}
	if w.compressor == nil {
		w.compressor, _ = flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	}
	var b bytes.Buffer
	w.compressor.Reset(&b)
	_, _ = w.compressor.Write(s.State) // a buffer does not fail
	_ = w.compressor.Close()
	return exportedFile{s, base64.StdEncoding.EncodeToString(b.Bytes())}
}

// base returns the state that was exported, if the file has it and it matches the revision.
func (s *fileState) base() (doc any, ok bool) {
	compressed := base64.NewDecoder(base64.StdEncoding, strings.NewReader(s.Base))
	text, err := io.ReadAll(io.LimitReader(flate.NewReader(compressed), maxBaseBytes))
	if err == nil {
		doc, err = document.Parse(text)
	}
	return doc, err == nil && document.Revision(document.Encode(doc)) == s.Revision
}

// maxBaseBytes allows for a state that a node has indented.
const maxBaseBytes = 4 * api.MaxStateBytes

// edited reports whether the state differs from the one that was exported, or may.
func (s *fileState) edited() bool {
	if s.Revision == document.Revision(s.State) {
		return false
	}
	before, known := s.base()
	after, err := document.Parse(s.State)
	return !known || err != nil || !document.Equal(before, after)
}
