package sqlitestore

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// On a slow disk, any time may pass between two calls that need a log. The test shows a second read by removing the files.
func TestSealedLogIsReadOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := fastDir(t)
		s, claims := loggedTo(t, dir, 4)
		want, err := s.Load(t.Context(), []wire.RoomID{claims[1].Room})
		must(t, errors.Join(err, s.EndLease(t.Context(), "host#1/1")))
		crash(t, s)
		next := mustOpen(t, dir)
		defer func() { must(t, errors.Join(next.Damage(), next.Shut())) }()
		take := func(c snapshot.Claim) []byte {
			got, err := next.Claim(t.Context(), []snapshot.ClaimRequest{{Room: c.Room, Holder: "next#1/1", Nonce: 99, Mode: wire.ModeJoin}})
			must(t, err)
			must(t, got[0].Err)
			return got[0].Data
		}
		take(claims[0])
		paths, _ := logFiles(t, next)
		for _, path := range paths {
			must(t, os.Remove(path))
		}
		time.Sleep(flushAfter / 2)
		tend(t, next)
		if got := take(claims[1]); !bytes.Equal(got, want[0].Data) {
			t.Errorf("the second room has %.40q, want %.40q", got, want[0].Data)
		}

		time.Sleep(flushAfter)
		tend(t, next)
		time.Sleep(flushAfter / 2)
		tend(t, next)
		next.logs.mu.Lock()
		defer next.logs.mu.Unlock()
		if n := len(next.logs.spans); n > 0 {
			t.Errorf("%d logs are in memory, which no room needs", n)
		}
	})
}

func TestLogIsBoundedWhileTheDatabaseIsLocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBoardGames(t, fastDir(t), 1)
		for range busyWrites + 1 {
			g.save(10, 0)
		}
		shell, err := g.store.write.connect()
		must(t, err)
		must(t, shell.Exec("BEGIN IMMEDIATE"))
		room := &g.want[0]
		for written := 0; err == nil; written += maxLoggedCheckpoint {
			if written > maxLogBytes+maxLoggedCheckpoint {
				t.Errorf("the log has taken %d MiB", written>>20)
				break
			}
			g.seq++
			data := bytes.Repeat([]byte{byte(g.seq)}, maxLoggedCheckpoint)
			var verdicts []error
			verdicts, err = g.store.Save(t.Context(), []snapshot.SaveRequest{{Claim: room.Claim, Seq: g.seq, Data: data, Journal: room.Journal.Base}})
			if err = errors.Join(append(verdicts, err)...); err == nil {
				room.Data = data
			}
			time.Sleep(snapshot.DefaultTimeout / 10) // so that several flushes fail
		}
		if paths, _ := logFiles(t, g.store); len(paths) > 2 {
			t.Errorf("the log has the files %v", paths)
		}
		g.verify(g.store)

		rollback(shell)
		must(t, shell.Close())
		for range 4 {
			g.save(10, 0)
			time.Sleep(time.Second)
		}
		if _, contents := logFiles(t, g.store); len(contents) > flushBytes {
			t.Errorf("afterwards, the log has %d MiB", len(contents)>>20)
		}
		g.verify(g.store)
	})
}
