//go:build e2e && linux

package disaster

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/world"
	"github.com/limpet-games/limpet/test/support/wait"
)

func awaitBackups(t *testing.T, host *cluster.Process, wanted func(api.RemoteBackups) bool) api.RemoteBackups {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), *every+2*time.Minute)
	defer cancel()
	status, err := host.AwaitBackups(ctx, wanted)
	must(t, err)
	return status
}

func madeAfter(t time.Time) func(api.RemoteBackups) bool {
	return func(b api.RemoteBackups) bool { return b.Last.After(t) && len(b.Pending) == 0 }
}

func TestLostRedis(t *testing.T) {
	ctx, storage, dir := t.Context(), launchS3(t), t.TempDir()
	game, err := world.Build(ctx, t.TempDir(), "v1")
	must(t, err)
	run := func(want string, args ...string) string {
		t.Helper()
		out, err := exec.CommandContext(ctx, game, args...).CombinedOutput()
		if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) {
			t.Fatalf("%s does not say %q: %v\n%s", args[0], want, err, out)
		}
		t.Logf("%s:\n%.1500s", args[0], out)
		return string(out)
	}
	key, err := cluster.Output(ctx, ".", game, "backup", "--new-key")
	must(t, err)
	bucket := []string{"--backup-to", storage.URL("world"), "--backup-key", strings.TrimSpace(string(key))}
	start := func(name, redis string, flags ...string) *cluster.Cluster {
		c, err := cluster.StartGame(ctx, game, cluster.Config{Dir: filepath.Join(dir, name), Hosts: 2, NoRedis: true, RedisURL: redis, Host: flags})
		must(t, err)
		t.Cleanup(func() { _ = c.Stop() })
		return c
	}
	backingUp := append([]string{"--backup-every", every.String(), "--backup-dir", dir}, bucket...)

	oldRedis, server := storetest.StartRedis(t)
	oldRedis += "?assume_durable=true"
	old := start("old", oldRedis, backingUp...)
	ops := old.AsServer().OpsURL
	ps, err := world.Play(ctx, old.URLs()[0], *players)
	must(t, err)
	defer func() { _ = ps.Stop() }() // they lose their server
	awaitTrades(t, ps)
	first := awaitBackups(t, old.Hosts[0], madeAfter(time.Now()))
	run("rooms read", "backup", "--check", "--redis", oldRedis)
	run("made by "+first.Host, "ps", "--ops", ops)
	run("using the backup", append([]string{"data", "export", "profile/" + ps.Guests[0].User, "--from", "1s", "--ops", ops}, bucket...)...)
	run("cheater", "ban", "cheater", "--ops", ops)

	leader, others := old.HostNamed(first.Host)
	must(t, leader.Stop())
	awaitTrades(t, ps)
	before, err := world.Count(ctx, game, old.AsServer())
	must(t, err)
	if last := awaitBackups(t, others[0], madeAfter(time.Now())); last.Host == first.Host || last.NoInstant != "" {
		t.Errorf("after %s has stopped: %+v", first.Host, last)
	}

	beforeLoss := time.Now()
	server.Kill()
	must(t, server.Restart()) // without its data
	wait.For(t, "the loss is reported", func() error {
		if out := run("", "ps", "--ops", ops); !strings.Contains(out, "accept-loss") {
			return errors.New(out)
		}
		return nil
	})
	restore := []string{"restore", bucket[1], bucket[2], bucket[3], "--redis", oldRedis, "--rooms-only"}
	if out := run("came back from the backup", restore...); strings.Contains(out, "not of one instant") {
		t.Error(out)
	}
	refilled := time.Now()
	awaitTrades(t, ps)
	awaitBackups(t, others[0], func(b api.RemoteBackups) bool {
		if b.Waiting {
			t.Fatal("the hosts take their own backups for another server's")
		}
		return madeAfter(refilled)(b)
	})
	must(t, ps.Stop()) // nobody has lost a room or a response

	others[0].Signal(syscall.SIGKILL)
	run("now has the backup's", append(restore, "--at", beforeLoss.Format(time.RFC3339Nano))...)
	restored := start("new", oldRedis, backingUp...)
	ops = restored.AsServer().OpsURL
	books, err := world.Audit(ctx, game, restored.AsServer())
	must(t, err)
	if books.Issued.Shells < before.Issued.Shells || books.Issued.Pearls < before.Issued.Pearls {
		t.Errorf("the game has %+v, but had %+v before its last backup", books.Issued, before.Issued)
	}
	for _, guest := range ps.Guests {
		want, stored := books.Profiles[guest.User]
		if got := profileOf(t, restored.AsServer(), guest); !stored || got.Card != want.Card || got.Items != want.Items {
			t.Errorf("%s has the profile %+v, want %+v", guest.User, got, want)
		}
	}
	run("cheater", "bans", "--ops", ops)
	awaitBackups(t, restored.Hosts[0], madeAfter(time.Now()))

	trial := t.TempDir()
	run("test copy", "restore", bucket[1], bucket[2], bucket[3], "--at", beforeLoss.Format(time.RFC3339Nano), "--test-copy", "--data", filepath.Join(trial, "data"))
	guest := ps.Guests[0]
	if got := profileOf(t, serve(t, cluster.ServeConfig{Game: game, Dir: trial}), guest); got.Card != books.Profiles[guest.User].Card {
		t.Errorf("in the test copy, %s has %+v", guest.User, got)
	}
	t.Logf("%d trades; %d guests hold %+v", ps.Trades.Load(), len(books.Profiles), books.Held)
}
