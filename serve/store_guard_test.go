//go:build integration && linux

package serve

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/recovery"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func TestServerNeverLeavesItsRoomsBehind(t *testing.T) {
	ctx, dir := wait.Context(t), datadir.Dir(t.TempDir())
	url, redis := storetest.StartRedis(t, "--appendonly", "yes")
	expect := func(when, url, refusal string) {
		t.Helper()
		s, err := newSettings("serve", "")
		must(t, err)
		s.redis = url
		err = s.checkStore(dir)
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: got %v, want %q", when, err, refusal)
		}
	}
	play := func(nonce snapshot.Nonce) {
		s, err := sqlitestore.Open(ctx, dir.Path(datadir.Store), sqlitestore.Config{})
		must(t, err)
		_, err = s.Claim(ctx, []snapshot.ClaimRequest{{Room: "profile/ann", Holder: "h#1/1", Nonce: nonce, Mode: wire.ModeJoinOrCreate}})
		must(t, errors.Join(err, s.Shut()))
	}
	copyTo := func(url string) {
		must(t, copyToRedis(ctx, dir.Path(datadir.Store), recovery.Redis{URL: url}, t.Output()))
	}
	must(t, os.WriteFile(dir.Path(datadir.RoomsInRedis), nil, 0o600))
	expect("restored without its Redis", "", "set --redis")
	expect("restored with an empty Redis", url, "has no rooms")
	must(t, os.Remove(dir.Path(datadir.RoomsInRedis)))
	expect("a new server", url, "")
	must(t, dir.WriteState(datadir.State{Unused: true}))
	expect("after a first start that failed", "", "")
	must(t, dir.WriteState(datadir.State{}))
	expect("without its secret", "", "cluster.key is missing")
	must(t, errors.Join(os.Mkdir(dir.Path(datadir.Secrets), 0o700), os.WriteFile(dir.Path(datadir.ClusterKey), []byte("secret"), 0o600)))
	expect("without its database", "", "limpet.db is missing")
	play(1)
	expect("without a copy", url, "--redis URL")
	copyTo(url)
	play(2)
	expect("with a trial copy", url, "--redis URL")
	copyTo(url)
	expect("with a copy", url, "")
	must(t, os.Remove(dir.Path(datadir.StateFile)))
	expect("restored on a new machine", url+"/1", "--redis URL")

	must(t, dir.WriteState(datadir.State{Redis: true}))
	expect("another Redis than that of 0.10.0", url+"/1", "has no rooms")
	must(t, dir.WriteState(datadir.State{Redis: true, RedisAt: redisLocation(url)}))
	expect("another database", url+"/1", "has no rooms")
	expect("another prefix", url+"?prefix=other", "has no rooms")
	copyTo(url + "/1")
	expect("another Redis with the rooms", url+"/1", "")
	redis.Kill()
	expect("the same Redis, which is down", url+"/0", "")
	expect("another Redis, which is down", url+"/1", "cannot move")
}

func TestNewServerKeepsOutOfAStoppedOnesStore(t *testing.T) {
	url, redis := storetest.StartRedis(t, "--appendonly", "yes")
	dir, s := datadir.Dir(t.TempDir()), parsed(t, "--redis", url)
	must(t, s.checkStore(dir))
	store, err := redisstore.New(url, redisstore.Config{AwaitAdmission: true})
	must(t, err)
	owner := redisstore.Owner{Name: "limpet", Secrets: []string{"a"}}
	_, err = store.Admit(wait.Context(t), redisstore.Tenant{Owner: func() redisstore.Owner { return owner }})
	must(t, errors.Join(err, store.Shut()))
	if err := s.checkStore(dir); !errors.Is(err, redisstore.ErrUnsuitable) || !strings.Contains(err.Error(), "prefix=NAME") {
		t.Errorf("with a secret that is yet to be generated: %v", err)
	}
	must(t, parsed(t, "--redis", url+"?prefix=staging").checkStore(dir))

	t.Setenv(flags.ClusterKeyVariable, strings.Repeat("ab", 32)) // it may be the owner's
	must(t, s.checkStore(dir))
	t.Setenv(flags.ClusterKeyVariable, "")
	redis.Kill()
	must(t, s.checkStore(dir))
}

func TestInstallCopiesOnlyToARedisThatHostsHaveNotFilled(t *testing.T) {
	ctx, dir := wait.Context(t), usedDirectory(t, datadir.State{}, "profile/ann")
	url, _ := storetest.StartRedis(t, "--appendonly", "yes")
	args := "--redis " + url + " --data " + string(dir)
	for range 2 { // the second time, Redis has a trial copy
		mv := expectMove(t, dir, args, "")
		if !mv.toRedis {
			t.Fatal("the rooms are not copied")
		}
		must(t, mv.copyStore(ctx, dir, t.Output()))
	}
	must(t, parsed(t, strings.Fields(args)...).withRedis(func(ctx context.Context, store *redisstore.Store) error {
		_, err := store.Inspect(ctx) // as a host does
		return err
	}))
	if expectMove(t, dir, args, "").toRedis {
		t.Error("a copy that hosts have used is replaced")
	}
	other := usedDirectory(t, datadir.State{}, "profile/bob")
	expectMove(t, other, "--redis "+url+" --data "+string(other), "no current copy")
}

func TestGivenPortsAreNotReusedForChildren(t *testing.T) {
	dir := datadir.Dir(t.TempDir())
	s, err := newSettings("serve", "")
	must(t, err)
	s.hosts = 1
	last, err := pickAddresses(s, dir)
	must(t, errors.Join(err, dir.WriteState(datadir.State{Nodes: last})))
	s.ops, s.listen = last[1].Link, strings.TrimPrefix(last[1].Ops, "127.0.0.1")
	nodes, err := pickAddresses(s, dir)
	must(t, err)
	if host := nodes[1]; host.Link == last[1].Link || host.Ops == last[1].Ops {
		t.Errorf("with --ops %s and --listen %s: %+v", s.ops, s.listen, nodes)
	}
}
