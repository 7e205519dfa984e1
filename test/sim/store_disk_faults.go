package sim

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/support/simdisk"
)

// diskFaults are the faults that only runs on SQLite have.
var diskFaults = []faultKind{
	{"full-disk", losesHost, delays, (*simulation).fillDisk},
	{"torn-writes", losesHost, delays, (*simulation).tearWrites},
	{"slow-syncs", losesHost, delays, (*simulation).slowSyncs},
	{"power-loss", losesHost, disrupts, (*simulation).losePower},
	{"backup", harmless, unnoticed, (*simulation).backUp},
}

func (s *simulation) fillDisk(r random) {
	f, d := simdisk.Fault{Full: true, CopyOnWrite: !r.oneIn(3)}, duration(r)
	s.faultf("the disk is full for %v (copy on write: %t)", d, f.CopyOnWrite)
	s.disturbDisk(r, f, d)
}

// lostKey reports whether a retry has found no room because that room closed while Redis was full. Its host then discards
// its idempotency keys, and must log that: see docs/guides/backend-api.md.
func (h *history) lostKey(room string, retry response) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return retry.status == http.StatusNotFound && slices.ContainsFunc(h.lines, func(l line) bool {
		discards := strings.Contains(l.text, "idempotency keys of a closing room were discarded")
		full := strings.Contains(l.text, "OOM ")
		return discards && full && mentions(l.text, `"`+room+`"`)
	})
}

func (s *simulation) tearWrites(r random) {
	f, d := simdisk.Fault{TearOneIn: pick(r, []int{5, 20, 80})}, duration(r)
	s.faultf("the disk tears one in %d writes for %v", f.TearOneIn, d)
	s.disturbDisk(r, f, d)
}

func (s *simulation) slowSyncs(r random) {
	longest := pick(r, []time.Duration{300 * time.Millisecond, 4 * time.Second})
	f, d := simdisk.Fault{SyncTime: r.between(20*time.Millisecond, longest)}, duration(r)
	s.faultf("each sync takes %v for %v", f.SyncTime, d)
	s.provokeSync() // while it is fast, or commits would overtake it and no host would have to sync
	s.disturbDisk(r, f, d)
	time.Sleep(f.SyncTime) // for the last one
}

// disturbDisk applies a fault for a time in which SQLite also copies its log to the database.
func (s *simulation) disturbDisk(r random, f simdisk.Fault, d time.Duration) {
	defer s.sqlite.current().disk.Inject(f)()
	end := time.Now().Add(d)
	time.Sleep(r.between(0, d))
	s.provokeSync()
	time.Sleep(time.Until(end))
}

func (s *simulation) provokeSync() {
	if err := s.sqlite.current().checkpoint(); err != nil {
		s.notef("SQLite cannot copy its log: %v", err)
	}
}

// losePower cuts the power of the disk, mostly during a write, and of the nodes. Then it restarts them from what is left.
func (s *simulation) losePower(r random) {
	for _, n := range s.nodes {
		for !s.claim(n) {
			time.Sleep(100 * time.Millisecond)
		}
		defer s.release(n)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	old := s.sqlite.current()
	off := old.disk.PowerOffDuring(1 + r.IntN(30))
	if r.oneIn(3) {
		wg.Go(s.provokeSync)
	}
	sleepUntil(off, 3*time.Second)
	old.disk.PowerOff()
	for _, n := range s.nodes {
		s.current(n).powerOff()
	}
	s.faultf("the power fails at write %d; the log is synced up to %d", old.disk.Position(), old.disk.Synced(walName))

	if err := s.sqlite.boot(s.verifiedImage(old)); err != nil {
		s.failf(sqlitestore.FileName, "after a power loss: %v", err)
	}
	for _, n := range s.nodes {
		r := r.fork()
		wg.Go(func() { s.restart(r, n) })
	}
}

// verifiedImage returns a directory with an outcome of a power loss. It checks a copy, because reading recovers the files.
func (s *simulation) verifiedImage(b *boot) string {
	dir, duplicate := s.sqlite.newDir(), s.sqlite.newDir()
	lost, err := b.disk.Image(dir)
	mustWork(err)
	s.count("disk writes lost with the power", lost)
	// The store writes this file without SQLite, and syncs only its name.
	const note = sqlitestore.FileName + "-synced"
	if _, err := os.Stat(filepath.Join(b.disk.Dir(), note)); err == nil {
		mustWork(os.WriteFile(filepath.Join(dir, note), nil, 0o644))
	}
	logs, err := filepath.Glob(filepath.Join(b.disk.Dir(), sqlitestore.FileName+"-log-*"))
	mustWork(err)
	for _, log := range logs { // the disk knows a log's file only once it has been written
		info, err := os.Stat(log)
		if _, lacks := os.Stat(filepath.Join(dir, filepath.Base(log))); err == nil && info.Size() == 0 && lacks != nil {
			mustWork(os.WriteFile(filepath.Join(dir, filepath.Base(log)), nil, 0o644))
		}
	}
	mustWork(os.CopyFS(duplicate, os.DirFS(dir)))
	s.verifyFiles("after a power loss", duplicate, b.writes, max(b.disk.Synced(walName), b.writes.lastConfirmed()))
	mustWork(os.RemoveAll(duplicate))
	return dir
}

// backUp takes a backup while the hosts write, and checks what it restores.
func (s *simulation) backUp(random) {
	s.faultf("back up the store")
	b, dir := s.sqlite.current(), s.sqlite.newDir()
	file, began := filepath.Join(dir, "backup"), b.lastAnswered()
	err := sqlitestore.Backup(context.Background(), b.disk.Dir(), file)
	if err == nil {
		_, err = sqlitestore.Restore(context.Background(), file, dir)
	}
	if err != nil {
		s.failf(sqlitestore.FileName, "%v", err)
		return
	}
	s.verifyFiles("in a backup", dir, b.writes, began)
	s.count("backups", 1)
	mustWork(os.RemoveAll(dir))
}
