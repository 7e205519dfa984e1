package copies

import (
	"encoding/json"

	"github.com/klauspost/compress/zstd"
)

// maxPlainEdit is the size above which an edit is stored compressed. An edit has both versions of each list that it changes,
// so it can be many times as large as its room's checkpoint.
const maxPlainEdit = 4 << 20

// setEdit sets what the operator has changed.
func (c *Copy) setEdit(edit json.RawMessage) error {
	if len(edit) <= maxPlainEdit {
		c.Edit = edit
		return nil
	}
	w, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err == nil {
		c.packedEdit = w.EncodeAll(edit, nil)
	}
	return err
}

// edit returns what was passed to setEdit.
func (s *storedCopy) edit() (json.RawMessage, error) {
	if s.PackedEdit == nil {
		return s.Edit, nil
	}
	r, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return r.DecodeAll(s.PackedEdit, nil)
}
