//go:build linux

package sharing

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/limpet-games/limpet/rooms"
)

// Row is a row of a table in the page.
type Row struct {
	A, B, C, D float64 `share:"1/32"`
	Step       rooms.Applied
}

// writeStates writes what a page gets: a table of n rows, and then what changes
// when all four numbers of each do, so many times. Each state has its length ahead.
func writeStates(file string, n, changes int) error {
	w := newWorld(0)
	view := &struct{ Entities map[rooms.MemberID]*Row }{map[rooms.MemberID]*Row{}}
	s, err := shadow(view)
	if err != nil {
		return err
	}
	for i := range n {
		view.Entities[rooms.MemberID(i+1)] = &Row{A: 4000 * w.dice.draw(), B: 4000 * w.dice.draw(), C: 4000 * w.dice.draw(), D: 4000 * w.dice.draw()}
	}
	if err := s.Compare(view); err != nil {
		return err
	}
	add := func(b, state []byte) []byte {
		return append(binary.BigEndian.AppendUint32(b, uint32(len(state))), state...)
	}
	out := add(nil, s.Whole())
	for range changes {
		for _, r := range view.Entities {
			r.A, r.B, r.C, r.D = r.A+w.step(), r.B+w.step(), r.C+w.step(), r.D+w.step()
		}
		if err := s.Compare(view); err != nil {
			return err
		}
		out = add(out, s.Changes())
	}
	return os.WriteFile(file, out, 0o644)
}

// Page has a page's client take up changes of all n rows, without the right to
// make code from text, which pages with a strict policy lack. Unless inputs is 0,
// it predicts one row, with so many inputs on their way.
func Page(ctx context.Context, top, dir string, n, ticks, inputs int) (Cost, error) {
	file := filepath.Join(dir, "states")
	if err := writeStates(file, n, ticks); err != nil {
		return Cost{}, fmt.Errorf("write states: %w", err)
	}
	return node(ctx, filepath.Join(top, "bench/sharing/page.mjs"), file, strconv.Itoa(inputs))
}

// Schema does with @colyseus/schema what All, Near and Page do: work is moving,
// near or decode.
func Schema(ctx context.Context, dir, work string, n, clients, ticks int) (Cost, error) {
	return node(ctx, filepath.Join(dir, "schema.mjs"), work, strconv.Itoa(n), strconv.Itoa(clients), strconv.Itoa(ticks))
}

func node(ctx context.Context, args ...string) (c Cost, err error) {
	cmd := exec.CommandContext(ctx, "node", append([]string{"--disallow-code-generation-from-strings"}, args...)...)
	out, err := cmd.Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return c, fmt.Errorf("node %s: %w\n%s", args[0], err, exit.Stderr)
	}
	if err != nil {
		return c, fmt.Errorf("run node: %w", err)
	}
	return c, json.Unmarshal(out, &c)
}

// Install installs the latest @colyseus/schema in dir, and returns its version.
func Install(ctx context.Context, top, dir string) (version string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("create directory for npm: %w", err)
	}
	script, err := os.ReadFile(filepath.Join(top, "bench/sharing/schema.mjs"))
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(dir, "schema.mjs"), script, 0o644); err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", dir, "@colyseus/schema@latest")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("install @colyseus/schema: %w\n%s", err, out)
	}
	raw, err := os.ReadFile(filepath.Join(dir, "node_modules/@colyseus/schema/package.json"))
	if err != nil {
		return "", err
	}
	var p struct{ Version string }
	err = json.Unmarshal(raw, &p)
	return p.Version, err
}
