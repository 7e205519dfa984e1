//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// heroState is the state of test/programs/mishaps.
type heroState struct {
	Gold    int
	Items   map[string]int
	Friends []string
	Visits  int
}

// mishaps runs that program, and knows what each player would have if all of its builds were correct.
type mishaps struct {
	dataTest
	want  map[string]*heroState
	store []string // its flag
}

func forMishapsOn(t *testing.T, stores []string, test func(*mishaps)) {
	t.Parallel()
	for _, store := range stores {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			m := &mishaps{dataTest: dataTest{T: t, cli: program(t, "cmd/limpet"), dir: t.TempDir()}, want: map[string]*heroState{}}
			m.write("build", "good")
			cfg := cluster.Config{Roomd: program(t, "test/programs/mishaps"), Hosts: 2, Gateways: 1,
				Env: []string{"BUILD_FILE=" + filepath.Join(m.dir, "build"), "LIMPET_MAX_CPU=0"}}
			if store == "SQLite" {
				cfg.Data = t.TempDir()
			}
			started := startClusterOf(t, cfg)
			ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
			defer cancel()
			m.ctx, m.cluster, m.store = ctx, started, []string{"--redis", started.RedisURL()}
			if cfg.Data != "" {
				m.store = []string{"--data", cfg.Data}
			}
			test(m)
		})
	}
}

func (m *mishaps) play(players ...string) {
	m.Helper()
	for _, name := range players {
		if m.want[name] == nil {
			m.must(m.cluster.Create(m.ctx, "hero/"+name))
			m.want[name] = &heroState{Items: map[string]int{"stick": 1}}
		}
		s := m.want[name]
		friend := fmt.Sprint("friend ", len(s.Friends))
		s.Gold, s.Friends = s.Gold+100, append(s.Friends, friend)
		s.Items["gem"]++
		m.must(m.cluster.Command(m.ctx, "hero/"+name, map[string]any{"type": "Play", "Friend": friend}, nil))
	}
}

func (m *mishaps) visit(players ...string) {
	m.Helper()
	for _, name := range players {
		m.want[name].Visits++
		m.must(m.cluster.Command(m.ctx, "hero/"+name, map[string]any{"type": "Visit"}, nil))
	}
}

// inPlace stands for a restart in place, where the others are the signal that ends a host.
const inPlace syscall.Signal = 0

// deploy replaces one host after the other, for an operator who accepts any build.
func (m *mishaps) deploy(build string, how syscall.Signal) {
	m.Helper()
	m.write("build", build)
	for _, h := range m.cluster.Hosts {
		if how == inPlace {
			_, err := cluster.RestartInPlace(m.ctx, h, h.Name, func() error {
				return h.Admin(m.ctx, "/v1/restart", map[string]any{"host": h.Name, "force": true}, new(any))
			})
			m.must(err)
		} else {
			h.Signal(how)
			h.Change("", "--accept-build", version.Identify(program(m.T, "test/programs/mishaps"), build).ID())
			m.must(h.Start())
		}
		m.must(h.Ready(m.ctx))
		m.must(m.cluster.Met(m.ctx))
	}
}

func (m *mishaps) decode(into any, args ...string) {
	m.Helper()
	m.must(json.Unmarshal([]byte(m.run(0, "", append(args, "--json")...)), into))
}

func (m *mishaps) deployID(build string) string {
	m.Helper()
	var list api.ChangeList
	m.decode(&list, "data", "changes")
	found := slices.DeleteFunc(slices.Clone(list.Changes), func(c api.Change) bool { return !strings.HasPrefix(c.Build, build) })
	if len(found) != 1 || list.Changes[0].Action != api.ActionRollback {
		m.Fatalf("want one deploy of %s, and then a rollback, in %+v", build, list)
	}
	return found[0].ID
}

// wrong describes the players whose stored state is not what it should be. It starts no room.
func (m *mishaps) wrong() map[string]string {
	m.Helper()
	stored, wrong := map[string]*heroState{}, map[string]string{}
	for line := range strings.Lines(m.run(0, "", "data", "export", "hero")) {
		var s struct {
			Room  string
			State heroState
		}
		m.must(json.Unmarshal([]byte(line), &s))
		stored[s.Room] = &s.State
	}
	for name, want := range m.want {
		if got := stored["hero/"+name]; !reflect.DeepEqual(got, want) {
			wrong["hero/"+name] = fmt.Sprintf("%+v, want %+v", got, want)
		}
	}
	return wrong
}

// repair checks that a restore changes exactly the damaged players, repairs them, and can be repeated.
func (m *mishaps) repair(flags ...string) {
	m.Helper()
	damaged, command := m.wrong(), append([]string{"data", "restore", "hero", "--yes"}, flags...)
	var report struct {
		Rooms              []api.Imported
		Unchanged, Missing int
		Skipped            struct{ Restored []string }
	}
	m.decode(&report, command...)
	others := report.Unchanged + report.Missing + len(report.Skipped.Restored)
	if len(damaged) == 0 || len(report.Rooms) != len(damaged) || len(report.Rooms)+others != len(m.want) {
		m.Errorf("%q reports %+v for %d players; the damaged ones were %v", flags, report, len(m.want), damaged)
	}
	m.run(0, "0 rooms changed", command...)
	if wrong := m.wrong(); len(wrong) > 0 {
		m.Fatalf("after %q: %v", flags, wrong)
	}
}

// The same players go through all deploys, so each repair also meets the copies of the earlier ones. The steps are those of
// docs/operations/repairs.md.
func TestOneProcedureRepairsSixBadDeploys(t *testing.T) {
	forMishapsOn(t, []string{"SQLite", "Redis"}, func(m *mishaps) {
		m.play("dormant", "once", "once")
		for _, bad := range []struct {
			build   string
			how     syscall.Signal
			preview string
			flags   string
		}{
			{"renames", syscall.SIGTERM, "Gold", "--field Gold --keep-gains"},
			{"resets", inPlace, "Items", "--field Items --keep-gains"},
			{"inflates", syscall.SIGKILL, "Gold", "--field Gold --keep-gains"},
			{"truncates", inPlace, "Friends", "--field Friends --only losses"},
			{"closes", syscall.SIGKILL, "(brought back)", "--only gone"},
			{"expires", syscall.SIGTERM, "(brought back)", "--only gone"},
		} {
			m.play("away", "spared", "active")
			m.deploy(bad.build, bad.how)
			if bad.build != "expires" { // which needs no players
				m.visit("active", "once")
			}
			if bad.build == "truncates" || bad.build == "closes" { // a player whom the bug spares makes progress, in the damaged field too
				m.play("spared")
			}
			for bad.build == "expires" && len(m.wrong()) < len(m.want) {
				m.must(cluster.Sleep(m.ctx, time.Second))
			}
			m.deploy("good", bad.how)
			m.play("after-" + bad.build)
			if bad.flags == "--only gone" {
				m.must(m.cluster.Create(m.ctx, "hero/active")) // as by a login
			} else {
				m.play("active", "away")
			}
			id := m.deployID(bad.build)
			m.run(0, "hero/once", "data", "changes", id)
			m.run(0, "\n"+bad.preview+" ", "data", "restore", "hero", "--before", id, "--dry-run")
			if bad.build == "expires" {
				m.run(0, "0 rooms changed|--only gone", "data", "restore", "hero", "--before", id, "--field", "Gold", "--yes")
			}
			m.repair(append(strings.Fields(bad.flags), "--before", id)...)
		}
	})
}

// The rollback loses data too, and Bob has a copy with lost data from an earlier deploy.
func TestRestoreTakesBackOneOfTwoEqualDeploys(t *testing.T) {
	forMishapsOn(t, []string{"SQLite"}, func(m *mishaps) {
		m.play("bob")
		for _, player := range []string{"bob", "ann"} {
			m.play(player)
			m.deploy("renames", inPlace)
			m.must(m.cluster.Command(m.ctx, "hero/"+player, map[string]any{"type": "Play"}, nil))
			s := m.want[player]
			s.Friends, s.Items["gem"] = append(s.Friends, ""), s.Items["gem"]+1
			m.deploy("good", inPlace)
			m.visit(player)
			var list api.ChangeList
			m.decode(&list, "data", "changes")
			m.repair("--field", "Gold", "--before", list.Changes[1].ID) // the latest is its rollback
			m.play(player)
		}
	})
}

func TestRepeatedRestorePaysOnce(t *testing.T) {
	forMishapsOn(t, []string{"SQLite"}, func(m *mishaps) {
		m.play("ann", "refunded")
		m.deploy("renames", inPlace)
		m.visit("ann", "refunded")
		m.deploy("good", inPlace)
		restore := []string{"data", "restore", "hero", "--before", m.deployID("renames"), "--field", "Gold", "--keep-gains", "--yes"}
		m.run(0, "1 room changed", "data", "set", "hero/refunded", "Gold", "100", "--yes")
		m.run(0, "Gold: 0 -> 100|1 room changed", restore...)
		m.run(0, "0 rooms changed", append(restore, "--force")...)
		m.run(0, "1 room changed", "data", "undo", "hero/ann", "--yes")
		m.run(0, "Gold: 0 -> 100|1 room changed", restore...)
		m.run(0, "1 room changed", "data", "set", "hero/ann", "Gold", "0", "--yes") // as if she had spent it
		m.run(0, "0 rooms changed|skipping hero/ann", restore...)
	})
}

func TestRestoreBringsBackRoomsThatAreGone(t *testing.T) {
	forMishapsOn(t, []string{"SQLite", "Redis"}, func(m *mishaps) {
		m.play("ann", "bob", "cy", "dee")
		m.write("export", m.run(0, "", "data", "export", "hero"))
		m.run(0, "backed up", append([]string{"backup", "backup"}, m.store...)...)
		m.play("late")
		for _, from := range []string{"backup", "export"} {
			m.must(m.cluster.Command(m.ctx, "hero/cy", map[string]any{"type": "Play"}, nil))
			m.run(0, "", "close", "hero/ann")
			m.run(0, "", "close", "hero/bob")
			m.run(0, "comes back|1 room changed", "data", "restore", "hero/ann", "--from", from, "--yes")
			m.repair("--from", from)
		}
	})
}
