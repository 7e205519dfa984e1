package textfile

import (
	"bytes"
	"encoding/json"
)

// FindJSON returns the last one-line JSON value in a program's output that begins with start. A game may print other text
// before and after it. Without such a value, FindJSON returns the whole output.
func FindJSON(output []byte, start string) []byte {
	found := output
	for line := range bytes.Lines(output) {
		if i := bytes.Index(line, []byte(start)); i >= 0 && json.Valid(line[i:]) {
			found = line[i:]
		}
	}
	return found
}
