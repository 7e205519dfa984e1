package remote

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/support/membucket"
	"github.com/limpet-games/limpet/wire"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var nonces atomic.Uint64

type states map[wire.RoomID]string

// machine is a server with a store, and what its backups should have.
type machine struct {
	*Uploader
	t       *testing.T
	bucket  *membucket.Bucket
	rooms   states
	history map[ID]states // of all machines
}

// withMachine runs a test in virtual time, with a machine that has 100 rooms and no backup yet.
func withMachine(t *testing.T, keep time.Duration, test func(*testing.T, *machine)) {
	synctest.Test(t, func(t *testing.T) {
		key, err := NewKey()
		must(t, err)
		m, dir := &machine{t: t, bucket: new(membucket.Bucket), rooms: states{}, history: map[ID]states{}}, t.TempDir()
		build := make([]byte, 20_000)
		_, _ = rand.Read(build)
		m.start(Config{
			Repository: Repository{m.bucket, key}, Every: time.Minute, Keep: keep, Log: zerolog.Nop(),
			Files: func(context.Context) ([]File, error) { return []File{FileOf("build", build)}, nil },
		}, dir)
		m.play(0, 100)
		test(t, m)
	})
}

func (m *machine) start(cfg Config, dir string) {
	cfg.Dir, cfg.Store = dir, filepath.Join(dir, "store")
	m.Uploader = NewUploader(cfg)
	m.t.Cleanup(m.Close)
}

func (m *machine) restart() {
	m.Close()
	m.start(m.cfg, m.cfg.Dir)
}

// other returns another machine with the same bucket and key, after fill has prepared its directory.
func (m *machine) other(rooms states, fill func(dir string)) *machine {
	o, dir := *m, m.t.TempDir()
	fill(dir)
	o.rooms = maps.Clone(rooms)
	o.start(m.cfg, dir)
	return &o
}

func (m *machine) clone() *machine {
	return m.other(m.rooms, func(dir string) { must(m.t, os.CopyFS(dir, os.DirFS(m.cfg.Dir))) })
}

// restored returns a machine that has this one's standing, and so need not wait for its silence.
func (m *machine) restored(id ID) *machine {
	return m.other(m.history[id], func(dir string) {
		all := m.list()
		standing, err := ReadStanding(m.cfg.Dir)
		must(m.t, cmp.Or(err, m.restoreTo(id, filepath.Join(dir, "store")), standing.Inherit(dir, all[len(all)-1], "")))
	})
}

func room(n int) wire.RoomID { return wire.RoomID(fmt.Sprint("profile/", n)) }

// play gives n rooms new states.
func (m *machine) play(first, n int) {
	m.t.Helper()
	ctx := m.t.Context()
	s, err := sqlitestore.Open(ctx, m.cfg.Store, sqlitestore.Config{})
	must(m.t, err)
	defer func() { must(m.t, s.Shut()) }()
	var claims []snapshot.ClaimRequest
	for i := range n {
		claims = append(claims, snapshot.ClaimRequest{Room: room(first + i), Holder: "nobody/nobody", Nonce: snapshot.Nonce(nonces.Add(1)), Mode: wire.ModeJoinOrCreate})
	}
	claimed, err := s.Claim(ctx, claims)
	must(m.t, err)
	var saves []snapshot.SaveRequest
	for _, c := range claimed {
		state := ""
		for range 12 {
			state += rand.Text()
		}
		data, err := snapshot.Encode(snapshot.Header{Kind: "profile"}, []byte(state))
		must(m.t, cmp.Or(c.Err, err))
		saves, m.rooms[c.Claim.Room] = append(saves, snapshot.SaveRequest{Claim: c.Claim, Seq: 1, Data: data}), state
	}
	errs, err := s.Save(ctx, saves)
	must(m.t, cmp.Or(append(errs, err)...))
}

// try attempts a backup a minute later.
func (m *machine) try() (ID, error) {
	time.Sleep(time.Minute)
	id, err := m.BackUp(m.t.Context())
	m.history[id] = maps.Clone(m.rooms)
	time.Sleep(time.Second) // for the jobs
	return id, err
}

func (m *machine) backUp() ID {
	m.t.Helper()
	id, err := m.try()
	must(m.t, err)
	return id
}

func (m *machine) list() []ID {
	all, err := List(m.t.Context(), m.bucket)
	must(m.t, err)
	return all
}

func (m *machine) manifest(id ID) Manifest {
	manifest, err := m.cfg.Manifest(m.t.Context(), id)
	must(m.t, err)
	return manifest
}

func (m *machine) blobs() (sizes map[string]int64, total int64) {
	sizes, err := m.bucket.List(m.t.Context(), blobFolder, "")
	must(m.t, err)
	for _, size := range sizes {
		total += size
	}
	return sizes, total
}

func (m *machine) restoreTo(id ID, dir string) error {
	ctx := m.t.Context()
	manifest, err := m.cfg.Manifest(ctx, id)
	if err != nil {
		return err
	}
	return cmp.Or(m.cfg.RestoreStore(ctx, manifest, dir), m.cfg.RestoreFiles(ctx, manifest, dir, []string{"build"}))
}

// read returns the readable rooms of a backup.
func (m *machine) read(id ID) states {
	m.t.Helper()
	dir, ctx, got := m.t.TempDir(), m.t.Context(), states{}
	must(m.t, m.restoreTo(id, dir))
	s, err := sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
	must(m.t, err)
	defer func() { must(m.t, s.Shut()) }()
	var ids []wire.RoomID
	for n := range 110 {
		ids = append(ids, room(n))
	}
	loaded, err := s.Load(ctx, ids)
	must(m.t, err)
	for i, l := range loaded {
		if _, state, err := snapshot.Decode(l.Data, "profile", 0); err == nil {
			got[ids[i]] = string(state)
		}
	}
	return got
}

// verify checks that backups restore the rooms of their time.
func (m *machine) verify(all ...ID) {
	m.t.Helper()
	for _, id := range all {
		if got := m.read(id); !maps.Equal(got, m.history[id]) {
			m.t.Fatalf("%s has\n%.4s, want\n%.4s", id, got, m.history[id])
		}
	}
}
