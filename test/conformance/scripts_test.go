package conformance

import (
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

type script struct {
	Name  string
	Steps []object
}

// suite is everything that a client must pass.
type suite struct {
	protocol protocol
	scripts  []script

	Defaults  map[string]object   // of the frames that the client receives, and of calls
	Sequences map[string][]object // for the step "run"
}

func readSuite(t *testing.T) *suite {
	s := &suite{protocol: readProtocol(t)}
	readJSON(t, "common.json", s)
	files, err := filepath.Glob("scripts/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, file := range files {
		var scripts []script
		readJSON(t, file, &scripts)
		for _, x := range scripts {
			s.scripts = append(s.scripts, script{strings.TrimSuffix(filepath.Base(file), ".json") + "/" + x.Name, s.expand(t, x.Steps)})
		}
	}
	for _, x := range stateVectors(t) {
		s.scripts = append(s.scripts, script{"vectors/" + x.Name, s.expand(t, x.Steps)})
	}
	return s
}

// expand replaces each step "run" with its sequence.
func (s *suite) expand(t *testing.T, steps []object) (all []object) {
	for _, step := range steps {
		name, ok := step["run"].(string)
		if !ok {
			all = append(all, step)
			continue
		}
		if s.Sequences[name] == nil {
			t.Fatalf("unknown sequence %q", name)
		}
		all = append(all, s.expand(t, s.Sequences[name])...)
	}
	return all
}

// stateVectors turns the test vectors of the state format into scripts.
func stateVectors(t *testing.T) (all []script) {
	var vectors []script
	readJSON(t, "../../internal/base/state/statesync/testdata/states.json", &vectors)
	for _, v := range vectors {
		steps := []object{{"run": "joining"}, {"receive": "joined", "shares": true}}
		for i, x := range v.Steps {
			frame := object{"receive": "state", "version": float64(1000 + 50*i), "body": x["bytes"]}
			steps = append(steps, frame, object{"event": "state", "value": withObjects(x["state"])})
			if i == 0 {
				frame["flags"] = 6.0
				steps = append(steps, object{"result": "join"})
			}
		}
		all = append(all, script{v.Name, steps})
	}
	return all
}

// withObjects converts the maps of a vector to objects, as drivers report them.
func withObjects(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = withObjects(v[i])
		}
	case object:
		if rows, ok := v["map"].([]any); ok {
			clear(v)
			for _, row := range rows {
				pair := row.([]any)
				if n, ok := pair[0].(float64); ok {
					pair[0] = strconv.FormatFloat(n, 'f', -1, 64)
				}
				v[fmt.Sprint(pair[0])] = pair[1]
			}
		}
		for name, x := range maps.Clone(v) {
			v[name] = withObjects(x)
		}
	}
	return v
}
