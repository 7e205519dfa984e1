//go:build e2e && linux

// Package disaster loses a server's machine or a cluster's Redis, and restores it from a real S3 server.
package disaster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket/s3"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/world"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

var (
	players = flag.Int("players", 12, "guests who trade")
	every   = flag.Duration("every", 3*time.Second, "time between backups")
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func launchS3(t *testing.T) *cluster.S3 {
	s, err := cluster.LaunchS3(t.Context(), t.TempDir())
	must(t, err)
	t.Cleanup(func() { s.Signal(syscall.SIGKILL) })
	return s
}

func serve(t *testing.T, cfg cluster.ServeConfig) *cluster.Server {
	cfg.Env = append(cfg.Env, "LIMPET_MAX_CPU=0")
	s, err := cluster.Serve(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { s.Processes[0].Signal(syscall.SIGTERM) })
	return s
}

func awaitBackup(t *testing.T, s *cluster.Server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), *every+2*time.Minute)
	defer cancel()
	_, err := cluster.AwaitRemoteBackup(ctx, s.Data, time.Now())
	must(t, err)
}

func awaitTrades(t *testing.T, ps *world.Players) {
	t.Helper()
	want := ps.Trades.Load() + int64(len(ps.Guests))
	wait.Until(t, "players trade", func() bool { return ps.Trades.Load() >= want })
}

func TestLostMachine(t *testing.T) {
	ctx, storage, oldMachine, newMachine := t.Context(), launchS3(t), t.TempDir(), t.TempDir()
	game, err := world.Build(ctx, t.TempDir(), "v1")
	must(t, err)
	key, err := cluster.Output(ctx, ".", game, "backup", "--new-key")
	must(t, err)
	old := serve(t, cluster.ServeConfig{Game: game, Dir: oldMachine, Flags: []string{
		"--backup-to", storage.URL("world"), "--backup-key", string(key), "--backup-every", every.String(), "--hosts", "2",
	}})
	ps, err := world.Play(ctx, old.URL, *players)
	must(t, err)
	defer func() { _ = ps.Stop() }() // they lose their server
	awaitBackup(t, old)

	must(t, storage.Pause(ctx))
	awaitTrades(t, ps)
	storage.Signal(syscall.SIGCONT)
	before, err := world.Count(ctx, game, old)
	must(t, err)
	awaitBackup(t, old)
	awaitTrades(t, ps)

	old.Processes[0].Signal(syscall.SIGKILL)
	wait.For(t, "the machine is gone", func() error { return os.RemoveAll(oldMachine) })
	_ = ps.Stop()

	out, err := cluster.Output(ctx, ".", game, "restore", storage.URL("world"), "--backup-key", string(key), "--data", filepath.Join(newMachine, "data"))
	must(t, err)
	t.Logf("%s", out)
	restored := serve(t, cluster.ServeConfig{Game: game, Dir: newMachine})
	books, err := world.Audit(ctx, game, restored)
	must(t, err)
	if books.Issued.Shells < before.Issued.Shells || books.Issued.Pearls < before.Issued.Pearls {
		t.Errorf("the game has %+v, but had %+v before its last backup", books.Issued, before.Issued)
	}
	for _, guest := range ps.Guests {
		want, stored := books.Profiles[guest.User]
		if got := profileOf(t, restored, guest); !stored || got.Card != want.Card || got.Items != want.Items {
			t.Errorf("%s has the profile %+v, want %+v", guest.User, got, want)
		}
	}
	awaitBackup(t, restored) // with the restored settings
	t.Logf("%d trades; %d guests hold %+v", ps.Trades.Load(), len(books.Profiles), books.Held)
}

func profileOf(t *testing.T, s *cluster.Server, guest world.Guest) (p world.Profile) {
	ctx := wait.Context(t)
	c, err := client.Dial(ctx, client.Config{URLs: []string{s.URL}, Guest: guest.Token})
	must(t, err)
	defer c.Close()
	wait.For(t, "the guest sees its profile", func() error {
		room, err := c.Find(ctx, "profile", wire.Filter{}, nil)
		if err != nil {
			return err
		}
		return room.Await(ctx, &p, func() bool { return p.Card.User != "" })
	})
	return p
}

func open(t *testing.T, url string) bucket.Bucket {
	cfg, err := s3.Parse(url, func(string) string { return "" })
	must(t, err)
	b, err := s3.New(cfg)
	must(t, err)
	return b
}

func TestBuckets(t *testing.T) {
	ctx, storage, dir := t.Context(), launchS3(t), t.TempDir()
	const path, many = "my gäme+1/eu", 1100 // more than a page
	for files, b := range map[string]bucket.Bucket{dir: bucket.Dir(dir), filepath.Join(storage.Files, path): open(t, storage.URL(path))} {
		if listed, err := b.List(ctx, "a", ""); err != nil || len(listed) > 0 {
			t.Errorf("%s at first: %v, %v", b, listed, err)
		}
		must(t, errors.Join(b.Put(ctx, "a/x", []byte("text")), b.Put(ctx, "ab/x", []byte("other"))))
		if got, err := b.Get(ctx, "a/x"); err != nil || string(got) != "text" {
			t.Errorf("%s: got %q, %v", b, got, err)
		}
		for i := range many {
			must(t, os.WriteFile(filepath.Join(files, "a", fmt.Sprintf("%04d-x", i)), []byte("."), 0o600))
		}
		for after, want := range map[string]int{"": many + 1, "a/1090": 11} {
			wait.For(t, "the listing is complete", func() error {
				if listed, err := b.List(ctx, "a", after); err != nil || len(listed) != want || listed["a/x"] != 4 {
					return fmt.Errorf("%s has %d objects after %q: %v", b, len(listed), after, err)
				}
				return nil
			})
		}
		must(t, errors.Join(b.Delete(ctx, "a/x"), b.Delete(ctx, "a/x")))
		if _, err := b.Get(ctx, "a/x"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: a deleted object: %v", b, err)
		}
	}
	for _, b := range []bucket.Bucket{
		bucket.Dir(filepath.Join(dir, "unmounted")),
		open(t, strings.Replace(storage.URL(path), "@games", "@gone", 1)),
		open(t, strings.Replace(storage.URL(path), "@", "wrong@", 1)),
	} {
		if _, err := b.List(ctx, "a", ""); err == nil {
			t.Errorf("%s passes for an empty bucket", b)
		}
	}
}
