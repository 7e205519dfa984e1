//go:build e2e

package e2e

import (
	"context"
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/profile"
	"github.com/limpet-games/limpet/wire"
)

// dataTest runs limpet data against a cluster with an encrypted store.
type dataTest struct {
	*testing.T
	ctx      context.Context
	cluster  *cluster.Cluster
	cli, dir string
}

func (d dataTest) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

// run checks a command's exit status and that its output has all of want, which are separated by |. It returns the
// standard output.
func (d dataTest) run(status int, want string, args ...string) string {
	d.Helper()
	var out, notes strings.Builder
	cmd := exec.CommandContext(d.ctx, d.cli, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Env = d.dir, &out, &notes, append(os.Environ(), "LIMPET_OPS="+d.cluster.Gateways[0].Ops(""))
	err := cmd.Run()
	for part := range strings.SplitSeq(want, "|") {
		if all := out.String() + notes.String(); !strings.Contains(all, part) || cmd.ProcessState.ExitCode() != status || strings.Contains(all, "\x1b") {
			d.Fatalf("limpet %q: %v; want status %d and %q in\n%s", args, err, status, part, all)
		}
	}
	return out.String()
}

func (d dataTest) write(name, text string) {
	d.must(os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o600))
}

func (d dataTest) set(room string, s profile.State) {
	d.Helper()
	d.must(d.cluster.Command(d.ctx, room, map[string]any{"type": "Set", "State": s}, nil))
}

func TestPlayersData(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"SQLite", "Redis"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			d := dataTest{T: t, ctx: ctx, cli: program(t, "cmd/limpet"), dir: t.TempDir()}
			d.write("keys", strings.Repeat("5ea1", 16))
			cfg := cluster.Config{Roomd: program(t, "test/programs/roomd"), Hosts: 2, Gateways: 1, Env: []string{"PROFILES=1"},
				Host: []string{"--checkpoint-keys-file", filepath.Join(d.dir, "keys"), "--checkpoint-encrypt"}}
			if store == "SQLite" {
				cfg.Data = t.TempDir()
			}
			d.cluster = startClusterOf(t, cfg)
			for room, s := range map[string]profile.State{
				"profile/ann": {Name: "Ann \x1b[2J", Gold: 1 << 60, Items: map[string]int{"sword": 1}},
				"profile/bob": {Name: "Bob", Gold: 5, Friends: []string{"ann"}},
				"profile/cy":  {Name: "Joanna", Gold: 7},
				"stash/a":     {Gold: 1},
			} {
				d.must(d.cluster.Create(ctx, room))
				d.set(room, s)
			}
			d.set("scores/all", profile.State{Items: map[string]int{"ann": 31, "bob": 2}})
			d.edits()
			d.restores(cfg.Data)
			d.undoes()
			d.deletes()
		})
	}
}

func (d dataTest) edits() {
	d.run(0, `profile/ann  Name = "Ann \u001b[2J"|1 of 3 stored rooms`, "data", "find", "profile", "state.Name ~ Ann* and state.Items.* >= 1")
	d.run(0, "no room has state.Nick|0 of 3", "data", "find", "profile", "state.Nick = Bob")
	player, err := client.Dial(d.ctx, client.Config{URLs: d.cluster.URLs()})
	d.must(err)
	defer player.Close()
	room, err := player.Join(d.ctx, wire.ModeJoin, "stash", "a", nil)
	d.must(err)
	var seen profile.State

	exported := d.run(0, `"Gold": 1`, "data", "export", "stash/a")
	edited := strings.Replace(exported, `"Gold": 1`, `"Gold": 12`, 1)
	utf16le, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+strings.ReplaceAll(edited, "\n", "\r\n"))))
	d.write("a.json", string(utf16le))
	d.run(1, "Gold: 1 -> 12|nothing was changed", "data", "import", "a.json")
	d.run(0, "1 room changed", "data", "import", "a.json", "--yes")
	d.must(room.Await(d.ctx, &seen, func() bool { return seen.Gold == 12 }))
	d.run(1, "has changed since", "data", "import", "a.json", "--yes")
	d.run(1, "not of the kind", "data", "import", "a.json", "profile/bob", "--yes")
	d.write("cut.json", edited[:len(edited)-12])
	d.run(1, "cut.json: line ", "data", "import", "cut.json", "--yes")
	d.run(1, `State.Gold: "lots" does not fit the type int64`, "data", "set", "stash/a", "Gold", "lots", "--yes")
	d.run(1, "does not start with this state|negative gold", "data", "set", "--yes", "--", "stash/a", "Gold", "-1")
	d.run(0, `"state": 12`, "data", "export", "stash/a", "--field", "Gold")
	d.run(0, "Items: null -> {\"axe\":2}", "data", "set", "stash/a", "Items.axe", "2", "--yes")
	d.must(room.Await(d.ctx, &seen, func() bool { return seen.Items["axe"] == 2 }))
	d.run(0, "Items: {\"axe\":2} -> null", "data", "undo", "stash/a", "--yes")
	d.must(room.Await(d.ctx, &seen, func() bool { return len(seen.Items) == 0 }))
}

// restores repairs a field of all rooms from an export or, if there is a data directory, from a backup.
func (d dataTest) restores(data string) {
	d.write("old", d.run(0, `"Gold":"1152921504606846976"`, "data", "export", "profile"))
	whole, err := os.ReadFile(filepath.Join(d.dir, "old"))
	d.must(err)
	d.write("cut", string(whole[:len(whole)*2/3-7]))
	if data != "" {
		d.must(os.Remove(filepath.Join(d.dir, "old")))
		d.run(0, "backed up", "backup", "old", "--data", data)
	}
	d.set("profile/ann", profile.State{Name: "Annie"})
	d.set("profile/bob", profile.State{Name: "Bobby", Friends: []string{"ann"}})
	d.must(d.cluster.Create(d.ctx, "profile/new"))
	d.run(1, "cut", "data", "restore", "profile", "--from", "cut", "--yes")
	d.run(0, "Gold: 0 -> 5|exists twice|2 rooms changed, 1 without a difference, 1 without an earlier state",
		"data", "restore", "profile", "--from", "old", "--field", "Gold", "--yes")
	d.run(0, `"Gold": "1152921504606846976"|"Name": "Annie"`, "data", "export", "profile/ann")
	d.run(0, `Items: null -> {"sword":1}|1 room changed`, "data", "restore", "profile/ann", "--from", "old", "--yes")
}

// undoes checks that imports and undos keep what has happened since.
func (d dataTest) undoes() {
	const a, b = "stash/a", "stash/b"
	d.must(d.cluster.Create(d.ctx, b))
	d.set(a, profile.State{Name: "A", Gold: 100})
	d.set(b, profile.State{Name: "B", Gold: 7})
	d.run(1, "is a number", "data", "find", "stash", "state.Gold > lots")
	all := d.run(0, "", "data", "export", "stash")
	d.write("all", strings.NewReplacer(`"Gold":100`, `"Gold":150`, `"A"`, `"Ann"`).Replace(all))
	d.set(a, profile.State{Name: "A", Gold: 1000})
	d.set(b, profile.State{Name: "B", Gold: 70})
	d.run(0, `Name: "B" -> "1337"`, "data", "set", b, "Name", "1337", "--yes")
	d.run(1, "Gold has changed since, from 100 to 1000", "data", "import", "all", "--field", "Gold", "--yes")
	d.run(0, "1 room changed, 1 without a difference", "data", "import", "all", "--field", "Name", "--yes")
	d.set(a, profile.State{Name: "Annie", Gold: 2000})
	d.run(1, "Name has changed since|--force", "data", "undo", a, "--yes")
	d.run(0, "1 room changed", "data", "undo", "stash", "--force", "--yes")
	d.run(0, `"Gold": 2000|"Name": "A"`, "data", "export", a)

	hint := strings.Fields(d.run(0, "to take it back: limpet data undo", "close", b))
	d.run(0, "1 room changed", "data", "undo", hint[len(hint)-1], "--yes")
	d.run(0, "0 rooms changed", "data", "undo", hint[len(hint)-1], "--yes")
	d.run(0, "is closed", "close", b)
	d.must(d.cluster.Create(d.ctx, b))
	d.run(1, "a new room has its name", "data", "undo", b, "--yes")
	d.run(0, "1 room changed", "data", "undo", b, "--force", "--yes")
	d.run(0, `"Gold": 70|"Name": "1337"`, "data", "export", b)

	// Two commands say what they leave alone.
	d.write("one", strings.Replace(d.run(0, "", "data", "export", b), `"1337"`, `"Bea"`, 1))
	d.set(b, profile.State{Name: "1337", Gold: 700})
	d.run(0, "in stash/b (Gold)|data restore stash/b --from one|1 room changed", "data", "import", "one", "--force", "--yes")
	d.run(0, "Gold: 700 -> 70", "data", "restore", b, "--from", "one", "--yes")
	d.run(0, "1 room changed", "data", "set", a, "Gold", "1", "--yes")
	d.run(0, "only the latest change|# restore stash/b|Gold: 1 -> 2000", "data", "undo", "stash", "--yes")
}

func (d dataTest) deletes() {
	d.run(0, `"sword": 1|"scores/all": 31`, "data", "export-user", "ann")
	d.run(0, "would delete|profile/ann, scores/all", "data", "delete-user", "ann", "--dry-run")
	d.run(1, "not a display name", "data", "delete-user", "Ann", "--yes")
	d.run(0, "1 room changed", "data", "set", "scores/all", "Items.bob", "3", "--yes")
	if out := d.run(0, "erased profile/ann|told 1 global room|still mentioned in profile/bob", "data", "delete-user", "ann", "--yes"); strings.Count(out, "still") != 1 {
		d.Errorf("want only profile/bob in\n%s", out)
	}
	d.run(0, "Items.bob: 3 -> 2", "data", "undo", "scores/all", "--yes")
	d.run(0, `"rooms": {}|"global": {}`, "data", "export-user", "ann")
	d.run(1, "no earlier state", "data", "undo", "profile/ann", "--yes")
	d.run(1, "profile/ann: the user was deleted", "data", "restore", "profile/ann", "--from", "old", "--yes")
	d.run(0, "requested: import stash/a|requested: delete-user ann", "history")
}
