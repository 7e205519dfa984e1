package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// DecodeBody decodes the first JSON value of a request body into q, and reports whether more input follows. Unknown
// fields are an error. It accepts UTF-8, and what Windows tools write: UTF-8 or UTF-16 with a byte-order mark.
func DecodeBody(body []byte, q any) (more bool, err error) {
	if body, err = textfile.Text(body); err != nil {
		return false, err
	}
	if !utf8.Valid(body) {
		return false, errors.New("not UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(q); err != nil {
		return false, err
	}
	var names struct{ User, Seat, Labels json.RawMessage }
	if json.Unmarshal(body[:d.InputOffset()], &names) == nil &&
		!textfile.IsUnicodeJSON(slices.Concat(names.User, names.Seat, names.Labels)) {
		return false, errors.New("a user, seat or label has an unpaired surrogate")
	}
	_, err = d.Token()
	return err != io.EOF, nil
}
