//go:build linux

package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
)

// server is a data directory with its remote backups, but without hosts.
type server struct {
	t       *testing.T
	dir     datadir.Dir
	bucket  string
	service *offsite.Service
	stop    func()
}

// newMachine returns a server without data.
func newMachine(t *testing.T, bucket string) *server {
	s := &server{t: t, dir: datadir.Dir(t.TempDir()), bucket: bucket, stop: func() {}}
	t.Cleanup(func() { s.stop() })
	return s
}

func newOriginal(t *testing.T) *server {
	s := newMachine(t, filepath.Join(t.TempDir(), "bucket"))
	must(t, os.Mkdir(s.dir.Path(datadir.Secrets), 0o700))
	s.rotate("first")
	s.setBan("first", true)
	s.start()
	return s
}

func (s *server) start() {
	must(s.t, offsite.EnsureIdentity(s.dir))
	var err error
	s.service, err = offsite.New(offsite.Config{
		Dir: s.dir, To: offsite.Destination(s.bucket), Schedule: offsite.Schedule{Keep: 24 * time.Hour}, Log: zerolog.Nop(),
		Build: func() (string, string) { return "v1", os.DevNull },
		Settings: func() ([]remote.File, error) {
			text := `{"game":"game","variables":["LIMPET_HEARTBEAT_URL=http://127.0.0.1/beat","LIMPET_DOMAIN=play.example"]}`
			return []remote.File{remote.FileOf(offsite.SettingsFile, []byte(text))}, nil
		},
	})
	must(s.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.service.Run(ctx) })
	s.stop = func() { cancel(); running.Wait() }
	time.Sleep(time.Second)
}

// restore restores a backup of another server or of itself, and returns the notes.
func (s *server) restore(of *server, r Request) string {
	s.t.Helper()
	r.Dir, r.From, r.Key = s.dir, cmp.Or(r.From, of.bucket), of.dir.Path(datadir.BackupKey)
	notes, err := restore(s.t, r)
	must(s.t, err)
	return notes
}

// now returns the requests that return to this moment, by their sources.
func (s *server) now() map[string]Request {
	carried := s.t.TempDir()
	must(s.t, offsite.Export(s.t.Context(), offsite.Destination(carried), offsite.ExportConfig{Dir: s.dir, Store: s.dir.Path(datadir.Store)}))
	return map[string]Request{"file": {File: fileOf(archiveOf(s.t, s.dir)), At: time.Now()}, "carried": {From: carried, At: time.Now()}, "time": {At: time.Now()}}
}

func (s *server) tables(use func(snapshot.Tables) error) {
	s.t.Helper()
	must(s.t, backup.WithTables(s.t.Context(), s.dir.Path(datadir.Store), use))
}

func (s *server) rotate(secret string) {
	must(s.t, os.RemoveAll(s.dir.Path(datadir.ClusterKey)))
	must(s.t, errors.Join(supervisor.EnsureSecret(s.dir.Path(datadir.ClusterKey)), supervisor.WriteFile(s.dir.Path(datadir.OpsTokens), []byte(secret))))
}

func (s *server) setBan(user string, banned bool) {
	rows := map[string][]byte{user: nil}
	if banned {
		rows[user] = []byte("sealed")
	}
	s.tables(func(store snapshot.Tables) error {
		t, err := store.Table(s.t.Context(), "access", 0)
		return errors.Join(err, store.ChangeTable(s.t.Context(), "access", t.Revision, t.Revision+1, rows))
	})
}

func (s *server) deleteUser(user string) {
	s.tables(func(store snapshot.Tables) error {
		erase := func(context.Context, *api.UserDeletion) error { return nil }
		_, err := deletion.New(deletion.Config{Store: store, Erase: erase, Now: time.Now}).Delete(s.t.Context(), user)
		return err
	})
}

// operate makes random changes of all that must not go back in time.
func (s *server) operate(r *rand.Rand) {
	for _, user := range []string{"first", "second", "third"} {
		s.setBan(user, r.IntN(2) == 0)
	}
	s.deleteUser(fmt.Sprint("user-", r.IntN(1000)))
	s.rotate(fmt.Sprint("token-", r.IntN(1000)))
}

// lasting describes what operate changes.
func (s *server) lasting() string {
	l, err := backup.ReadLasting(s.t.Context(), s.dir.Path(datadir.Store))
	must(s.t, err)
	secrets := contents(s.t, s.dir.Path(datadir.Secrets))
	return fmt.Sprintf("%s\n%s\n%s %s", l.Bans, l.Deletions, secrets["ops-tokens"], secrets["cluster.key"])
}

func (s *server) has(lasting string) {
	s.t.Helper()
	if got := s.lasting(); got != lasting {
		s.t.Fatalf("the server has\n%swant\n%s", got, lasting)
	}
}

// What a server may do in the name of the game.
const speaks, onlyAlerts, isSilent = "backups alerts heartbeat", "alerts", ""

// does checks what the server does in the name of the game.
func (s *server) does(want string) {
	s.t.Helper()
	var got []string
	status := s.service.Status()
	if !status.Waiting && status.Error == "" {
		got = append(got, "backups")
	}
	if !status.NoAlerts {
		got = append(got, "alerts")
	}
	if !status.NoHeartbeat {
		got = append(got, "heartbeat")
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("the server does %q, want %q: %+v", got, want, status)
	}
}
