package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/state/document"
	"github.com/limpet-games/limpet/internal/sys/textfile"
	"github.com/limpet-games/limpet/wire"
)

const maxExportFile = 1 << 30

// fileState is a room in a file. A file with only a state has no Room.
type fileState struct {
	api.Exported
	Version *uint32 `json:"state_version"` // nil if the file does not say
}

// readStates reads what limpet data export has written, or a bare state. The name - stands for in.
func readStates(name string, in io.Reader) (all []fileState, err error) {
	var text []byte
	if name == "-" {
		if text, err = io.ReadAll(io.LimitReader(in, maxExportFile+1)); len(text) > maxExportFile {
			err = fmt.Errorf("more than %d bytes on standard input", maxExportFile)
		}
		text = textfile.Text(text)
	} else {
		text, err = textfile.Read(name, maxExportFile)
	}
	if err != nil {
		return nil, err
	}
	if first, rest, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n")); len(rest) == 0 || !json.Valid(first) {
		s, err := parseState(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return []fileState{s}, nil
	}
	n, lineOf := 0, map[string]int{}
	for line := range bytes.Lines(text) {
		if n++; len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		s, err := parseState(bytes.TrimRight(line, "\r\n"))
		if syntax, ok := errors.AsType[*document.SyntaxError](err); ok {
			syntax.Line = n
			return nil, fmt.Errorf("%s: %w", name, syntax)
		}
		if earlier := lineOf[s.Room]; err == nil && s.Room == "" {
			err = errors.New(`want an object with "room" and "state"`)
		} else if err == nil && earlier > 0 {
			err = fmt.Errorf("%s is also in line %d", s.Room, earlier)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: line %d: %w", name, n, err)
		}
		all, lineOf[s.Room] = append(all, s), n
	}
	return all, nil
}

func parseState(text []byte) (s fileState, err error) {
	doc, err := document.Parse(text)
	if err != nil {
		return s, err
	}
	object, _ := doc.(map[string]any)
	state, hasState := object["state"]
	if _, hasRoom := object["room"]; !hasRoom || !hasState {
		s.State = document.Encode(doc)
		return s, nil
	}
	if err := json.Unmarshal(text, &s); err != nil {
		return s, err
	}
	s.State = document.Encode(state)
	_, err = wire.ParseRoom(s.Room)
	return s, err
}

// narrow reduces a state to a field, unless that is empty or it has only that field already.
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
