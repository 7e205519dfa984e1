//go:build linux

package serve

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// usedDirectory returns the data directory of a server that has stopped.
func usedDirectory(t *testing.T, state datadir.State, rooms ...wire.RoomID) datadir.Dir {
	dir := datadir.Dir(t.TempDir())
	must(t, errors.Join(initData(dir), ensureSecrets(dir), dir.WriteState(state)))
	store, err := sqlitestore.Open(t.Context(), dir.Path(datadir.Store), sqlitestore.Config{})
	must(t, err)
	for _, room := range rooms {
		_, err = store.Claim(t.Context(), []snapshot.ClaimRequest{{Room: room, Holder: "h#1/1", Nonce: 1, Mode: wire.ModeJoinOrCreate}})
		must(t, err)
	}
	must(t, store.Shut())
	return dir
}

// expectMove plans an install over the service in last. refusal is a part of the error, or empty.
func expectMove(t *testing.T, last datadir.Dir, args, refusal string) move {
	t.Helper()
	v, _ := planInstall(t, nil, args)
	v.lastData = last
	s, err := newSettings("install", "")
	must(t, err)
	var m membership
	m.register(s.flags)
	if _, ok := s.parse(strings.Fields(args), cli.Streams{Out: io.Discard, Err: t.Output()}); !ok {
		t.Fatalf("%q is rejected", args)
	}
	mv, err := v.planMove(t.Context(), s, &m)
	if (err == nil) != (refusal == "") || (err != nil && !strings.Contains(err.Error(), refusal)) {
		t.Errorf("install %s: got %v, want %q", args, err, refusal)
	}
	return mv
}

func TestInstallNeverReplacesAWorldWithAnEmptyOne(t *testing.T) {
	played, unplayed := usedDirectory(t, datadir.State{}, "profile/ann"), usedDirectory(t, datadir.State{})
	onRedis := usedDirectory(t, datadir.State{Redis: true, RedisAt: redisLocation("redis://db")})
	empty := " --data " + filepath.Join(t.TempDir(), "new")
	copyOf := func(dir datadir.Dir) string {
		to := t.TempDir()
		must(t, os.CopyFS(to, os.DirFS(string(dir))))
		return " --data " + to
	}
	expectMove(t, played, empty, "start anew")
	expectMove(t, played, "--data "+string(unplayed), "start anew")
	expectMove(t, played, copyOf(played), "")
	expectMove(t, played, "--data "+string(played), "")
	expectMove(t, unplayed, empty, "")
	expectMove(t, onRedis, "--redis redis://db"+empty, "start anew")
	expectMove(t, onRedis, "--redis redis://db"+copyOf(onRedis), "")
	expectMove(t, played, "--join 127.0.0.1 --listen 127.0.0.1:1 --data "+string(played), "would stay behind")
	expectMove(t, unplayed, "--join 127.0.0.1 --listen 127.0.0.1:1 --data "+string(unplayed), "")

	early := copyOf(played)
	running, err := played.Listen()
	must(t, err)
	expectMove(t, played, early, "lacks its latest saves")
	must(t, errors.Join(running.Close(), os.Remove(played.Path(datadir.StateFile))))
	expectMove(t, played, empty, "")
}

func TestInstallLeavesNoRoomsInSharedMemory(t *testing.T) {
	shared := t.TempDir()
	t.Setenv("LIMPET_SHARED_MEMORY", shared)
	state := datadir.State{Redis: true, RedisAt: redisLocation("redis://db"), Nodes: []datadir.Node{{Name: "gateway"}, {Name: "host-1"}, {Name: "host-2"}}}
	dir := usedDirectory(t, state)
	same := " --redis redis://:new@db --data " + string(dir)
	if mv := expectMove(t, dir, "--join 127.0.0.1"+same, ""); len(mv.leaving) != 2 {
		t.Errorf("the leaving hosts are %q", mv.leaving)
	}
	must(t, os.CopyFS(shared, fstest.MapFS{"limpet-host-2-0123456789abcdef": {}, "limpet-one-0123456789abcdef": {}}))
	expectMove(t, dir, same, "")
	expectMove(t, dir, "--hosts 1"+same, "limpet-host-2-")
	expectMove(t, dir, "--join 127.0.0.1"+same, "limpet-host-2-")

	state.Joined, state.Nodes = true, []datadir.Node{{Name: "one", Gossip: "127.0.0.1:7400", Runtime: "/run/limpet-mygame-host"}}
	must(t, dir.WriteState(state))
	expectMove(t, dir, "--join 127.0.0.1 --name one"+same, "")
	expectMove(t, dir, "--join 127.0.0.1 --name two"+same, "limpet-one-")
	expectMove(t, dir, same, "limpet-one-")
}
