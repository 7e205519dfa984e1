package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/wire"
)

const maxExportFile = 1 << 30

// fileState is a room in a file. A file with only a state has no Room.
type fileState struct {
	api.Exported
	Version *uint32 `json:"state_version"` // nil if the file does not say
	Base    string  `json:"base"`          // see exportedFile
}

// readStates reads what limpet data export has written, or a bare state. The name - stands for in.
func readStates(name string, in io.Reader) (all []fileState, err error) {
	var text []byte
	if name == "-" {
		if text, err = io.ReadAll(io.LimitReader(in, maxExportFile+1)); len(text) > maxExportFile {
			err = fmt.Errorf("more than %d bytes on standard input", maxExportFile)
		}
		if err == nil {
			text, err = textfile.Text(text)
		}
	} else {
		text, err = textfile.Read(name, maxExportFile)
	}
	if err != nil {
		return nil, err
	}
	if all, err = parseStates(text); err != nil {
		return nil, fmt.Errorf("%s: %w%s", name, err, wrongFormat(text))
	}
	return all, nil
}

// wrongFormat returns advice for a file that a spreadsheet or an editor has saved in another format than JSON in UTF-8, or "".
func wrongFormat(text []byte) string {
	first, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n"))
	switch isJSON := bytes.IndexAny(first, "{[") == 0; {
	case bytes.HasPrefix(text, []byte("PK\x03\x04")), !isJSON && bytes.ContainsAny(first, ",;\t"):
		return "; this looks like a spreadsheet or CSV: want JSON, as limpet data export writes it"
	case !utf8.Valid(text):
		return "; save the file as UTF-8"
	}
	return ""
}

// parseStates parses one or more JSON values, in any layout. Each is a room or a list of rooms, unless the only one is a
// bare state.
func parseStates(text []byte) (all []fileState, err error) {
	values, lineOf := json.NewDecoder(bytes.NewReader(text)), map[string]int{}
	for line, rest := 1, text; len(all) == 0 || len(bytes.TrimSpace(rest)) > 0; {
		value := rest // if it is invalid, Parse says where
		if values.Decode(new(json.RawMessage)) == nil {
			value = text[len(text)-len(rest) : values.InputOffset()]
		}
		rest = rest[len(value):]
		doc, err := document.Parse(value)
		if syntax, ok := errors.AsType[*document.SyntaxError](err); ok {
			syntax.Line += line - 1
		}
		if err != nil {
			return nil, err
		}
		line += bytes.Count(value, []byte("\n"))
		first := line - bytes.Count(bytes.TrimSpace(value), []byte("\n"))

		rooms := []any{doc}
		if list, _ := doc.([]any); len(list) > 0 && isExport(list[0]) {
			rooms = list
		}
		if alone := len(all) == 0 && len(bytes.TrimSpace(rest)) == 0; alone && !isExport(rooms[0]) {
			return []fileState{{Exported: api.Exported{State: document.Encode(doc)}}}, nil
		}
		for _, room := range rooms {
			s, err := parseExport(room)
			if earlier := lineOf[s.Room]; err == nil && earlier > 0 {
				err = fmt.Errorf("%s is also in line %d", s.Room, earlier)
			}
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", first, err)
			}
			all, lineOf[s.Room] = append(all, s), first
		}
	}
	return all, nil
}

func isExport(doc any) bool {
	object, _ := doc.(map[string]any)
	_, hasRoom := object["room"]
	_, hasState := object["state"]
	return hasRoom && hasState
}

// parseExport converts the export of one room, which it modifies.
func parseExport(doc any) (s fileState, err error) {
	if !isExport(doc) {
		return s, errors.New(`want an object with "room" and "state"`)
	}
	object := doc.(map[string]any)
	s.State = document.Encode(object["state"])
	delete(object, "state")
	// Tools rewrite times. Without these two, the state counts as older than any deletion of a user.
	for key, field := range map[string]*time.Time{"saved": &s.Saved, "not_before": &s.NotBefore} {
		text, _ := object[key].(string)
		if t, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1)); err == nil {
			*field = t
		}
		delete(object, key)
	}
	if v := object["state_version"]; v != nil {
		n, err := strconv.ParseUint(strings.TrimSuffix(fmt.Sprint(v), ".0"), 10, 32)
		if err != nil {
			return s, fmt.Errorf("state_version is %.40s: want a whole number", document.Encode(v))
		}
		s.Version = new(uint32(n))
		delete(object, "state_version")
	}
	if err := json.Unmarshal(document.Encode(object), &s); err != nil {
		return s, err
	}
	s.Room = restore.UserRoom(s.Room)
	_, err = wire.ParseRoom(s.Room)
	return s, err
}

// narrow reduces a state to a field, unless that is empty or it has only that field already. The result has no revision.
func (s *fileState) narrow(field string) error {
	want, err := document.ParsePath(field)
	if err != nil || field == "" || want.String() == s.Field {
		return err
	}
	if s.Field != "" {
		return fmt.Errorf("the file has only the field %s", s.Field)
	}
	doc, err := document.Parse(s.State)
	if err == nil {
		doc, err = want.Get(doc)
	}
	s.Field, s.State, s.Revision = want.String(), document.Encode(doc), ""
	return err
}
