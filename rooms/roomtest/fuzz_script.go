package roomtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// script is a list of steps. One that does not apply is skipped, so any part of a script is a script.
type script []step

// step is one line of a script. The comment of [Fuzz] describes them.
type step struct {
	user   string // "" for a step of the world
	action string
	// room is an argument of World.Join, or KIND#N for the Nth room of that kind that exists. For a user it names the
	// membership that has begun there, wherever that has been transferred.
	room string
	data string
	wait time.Duration
	size int

	// limit is set for a wait that ends at the next change of phase, after at most that long. It is saved with the time it took.
	limit  time.Duration
	futile bool // it was skipped or rejected

	value reflect.Value // of which data is the encoding; invalid unless it may be adapted to a shorter script
	typed bool          // the encoding has the name of value's type
}

// The operands of each action.
const (
	ofUser = 1 << iota
	ofRoom
	withData
	withTime
	withSize
	withNothing
)

var operands = map[string]int{
	"join": ofUser | ofRoom | withData, "tab": ofUser | ofRoom | withData, "spectate": ofUser | ofRoom, "bot": ofUser | ofRoom,
	"input": ofUser | ofRoom | withData, "request": ofUser | ofRoom | withData,
	"flood-input": ofUser | ofRoom | withData, "flood-request": ofUser | ofRoom | withData,
	"create": ofUser | ofRoom | withData, "down": withTime, "hurry": withNothing,
	"stream-input": ofUser | ofRoom | withData, "stream-request": ofUser | ofRoom | withData, "failover": ofRoom, "outage": ofRoom,
	"leave": ofUser | ofRoom, "drop": ofUser | ofRoom, "back": ofUser | ofRoom, "away": ofUser | ofRoom, "absence": withTime,
	"wait": withTime, "latency": withTime, "crowd": ofRoom | withSize, "checkpoint": ofRoom, "crash": ofRoom, "restart": ofRoom,
}

func (s step) String() string {
	last := s.data
	switch takes := operands[s.action]; {
	case takes&withTime != 0:
		last = s.wait.String()
	case takes&withSize != 0:
		last = strconv.Itoa(s.size)
	case last != "" && (last[0] != '{' || !json.Valid([]byte(last)) || strings.ContainsAny(last, "\r\n") || strings.TrimSpace(last) != last):
		last = strconv.Quote(last)
	}
	return strings.TrimSpace(strings.Join(strings.Fields(s.user+" "+s.action+" "+s.room), " ") + " " + last)
}

// maxShown limits the lines of a script in the test's output.
const maxShown = 200

// lastShown is the number of steps that are shown of a script that could not be shrunk.
const lastShown = 30

// String returns the script for the test's output, with long lines cut, and only the end of a long script.
func (s script) String() string {
	var b strings.Builder
	if len(s) > scriptSteps {
		omitted := len(s) - lastShown
		fmt.Fprintf(&b, "\t(%d earlier steps)\n", omitted)
		s = s[omitted:]
	}
	for _, x := range s {
		line := []rune(x.String())
		if len(line) > maxShown {
			line = append(line[:maxShown], '…')
		}
		b.WriteString("\t" + string(line) + "\n")
	}
	return b.String()
}

func parseStep(line string) (s step, err error) {
	next := func() (word string) {
		word, line, _ = strings.Cut(strings.TrimSpace(line), " ")
		return word
	}
	if s.action = next(); operands[s.action] == 0 {
		s.user, s.action = s.action, next()
	}
	takes := operands[s.action]
	if takes == 0 || (takes&ofUser != 0) != (s.user != "") {
		return s, errors.New(`want a step such as "ann join lobby" or "wait 1s"`)
	}
	if takes&ofRoom != 0 {
		if s.room = next(); s.room == "" {
			return s, errors.New("the room is missing")
		}
	}
	switch line = strings.TrimSpace(line); {
	case takes&withTime != 0:
		s.wait, err = time.ParseDuration(line)
	case takes&withSize != 0:
		s.size, err = strconv.Atoi(line)
	case takes&withData == 0 && line != "":
		err = fmt.Errorf("%s takes no data", s.action)
	case strings.HasPrefix(line, `"`):
		s.data, err = strconv.Unquote(line)
	default:
		s.data = line
	}
	return s, err
}

var notInFileName = regexp.MustCompile(`[^\w.-]`)

// scriptDir returns the directory of a test's saved scripts.
func scriptDir(t T) string {
	name := "Fuzz"
	if named, ok := t.(interface{ Name() string }); ok {
		name = notInFileName.ReplaceAllString(named.Name(), "_")
	}
	return filepath.Join("testdata", "limpet-fuzz", name)
}

const maxScriptBytes = 16 << 20

// readScripts returns the scripts in dir, by file.
func readScripts(dir string) (map[string]script, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	all := map[string]script{}
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		if filepath.Ext(file) != ".txt" {
			continue
		}
		text, err := textfile.Read(file, maxScriptBytes)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(string(text), "\n") {
			if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
				continue
			}
			s, err := parseStep(line)
			if err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
			}
			all[file] = append(all[file], s)
		}
	}
	return all, nil
}

// text returns the script as it is saved.
func (s script) text() string {
	var text strings.Builder
	for _, x := range s {
		text.WriteString(x.String() + "\n")
	}
	return text.String()
}

// save writes a script, with its failure as a comment, and returns the file's name.
func (s script) save(dir string, f *failure) (string, error) {
	text := s.text()
	file := filepath.Join(dir, fmt.Sprintf("%08x.txt", crc32.ChecksumIEEE([]byte(text))))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	return file, os.WriteFile(file, []byte("# "+f.summary()+"\n"+text), 0o644)
}

// kindOf returns the kind of a step's room.
func kindOf(room string) string {
	if end := strings.IndexAny(room, "/#"); end >= 0 {
		return room[:end]
	}
	return room
}
