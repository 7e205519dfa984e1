package sqlitestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// twins are two files that get the same operations. Only the first has logs.
type twins struct {
	*testing.T
	random *rand.Rand
	stores [2][2]*Store // two processes on each file
	rooms  [6]twinRoom
}

type twinRoom struct {
	claim     snapshot.Claim
	seq, last uint64
}

// both runs an operation in one of the processes of each file, and returns the result on which they agree.
func both[Q, R any](w *twins, op func(*Store, context.Context, []Q) ([]R, error), reqs ...Q) []R {
	w.Helper()
	process := w.random.IntN(20) / 19
	got, err := op(w.stores[0][process], w.Context(), reqs)
	must(w.T, err)
	want, err := op(w.stores[1][process], w.Context(), reqs)
	must(w.T, err)
	synctest.Wait() // for the upkeep, because waiting for its lock would take time, on which epochs depend
	if fmt.Sprintf("%v", got) != fmt.Sprintf("%v", want) {
		w.Fatalf("%.300s:\n got %.2000s\nwant %.2000s", fmt.Sprintf("%T", reqs), fmt.Sprint(got), fmt.Sprint(want))
	}
	return got
}

func (w *twins) data() []byte {
	size := w.random.IntN(10)
	switch n := w.random.IntN(100); {
	case n == 0:
		size = w.random.IntN(100_000)
	case n < 10:
		size = w.random.IntN(pageSize)
	}
	return bytes.Repeat([]byte{byte(w.random.Uint32())}, size)
}

func (w *twins) claim(r *twinRoom) {
	res := both(w, (*Store).Claim, snapshot.ClaimRequest{Room: r.claim.Room, Holder: "h#1/1", Nonce: snapshot.Nonce(w.random.Uint64()), Mode: wire.ModeJoinOrCreate})[0]
	*r = twinRoom{claim: res.Claim, last: res.Journal.Last()}
}

func (w *twins) step() {
	r, other := &w.rooms[w.random.IntN(len(w.rooms))], w.rooms[w.random.IntN(len(w.rooms))]
	around := func(n uint64) uint64 { return max(n, 2) - uint64(w.random.IntN(2)*w.random.IntN(3)) }
	switch n := w.random.IntN(100); {
	case n < 35:
		req := snapshot.AppendRequest{Claim: r.claim, First: around(r.last + 1), Entries: [][]byte{w.data(), w.data()}}
		if both(w, (*Store).Append, req, req)[0] == nil {
			r.last = max(r.last, req.First+1)
		}
	case n < 70:
		r.seq++
		req := snapshot.SaveRequest{Claim: r.claim, Seq: around(r.seq), Data: w.data(), Journal: around(r.last+1) * uint64(min(1, w.random.IntN(4)))}
		both(w, (*Store).Save, req, snapshot.SaveRequest{Claim: other.claim, Seq: other.seq + 1, Data: w.data()})
		r.last = max(r.last, req.Journal)
	case n < 85:
		both(w, (*Store).Load, r.claim.Room, other.claim.Room)
	case n < 91:
		time.Sleep(flushAfter)
		tend(w.T, w.stores[0][w.random.IntN(2)])
		synctest.Wait()
	case n < 93:
		w.claim(r)
	case n < 95:
		r.last = both(w, (*Store).Mend, snapshot.MendRequest{Claim: r.claim, Entry: around(r.last) * uint64(w.random.IntN(2))})[0].Journal.Last()
	case n < 97:
		req := snapshot.HandOffRequest{Claim: r.claim, Holder: "h#1/1", Nonce: snapshot.Nonce(w.random.Uint64())}
		if w.random.IntN(2) == 0 {
			req.Seq, req.Data, req.Journal = 1, w.data(), r.last
		}
		next := both(w, (*Store).HandOff, req)[0].Claim
		both(w, (*Store).Save, snapshot.SaveRequest{Claim: r.claim, Seq: r.seq + 1})
		r.claim, r.seq = next, req.Seq
	case n < 98:
		both(w, (*Store).Close, snapshot.CloseRequest{Claim: r.claim})
		both(w, (*Store).Save, snapshot.SaveRequest{Claim: r.claim, Seq: r.seq + 1})
		w.claim(r)
	default: // a transaction fails after a write
		s, failure := w.stores[0][0], errors.New("failure")
		err := s.change(w.Context(), func(tx *conn) error {
			verdict, err := s.writeRows(tx, &write{claim: r.claim, seq: r.seq + 100, checkpoint: []byte("lost")})
			return errors.Join(verdict, err, failure)
		})
		if err.Error() != failure.Error() {
			w.Fatal(err)
		}
	}
}

// dump returns a file's rooms and journals as they are once its logs are applied, which it rolls back.
func (w *twins) dump(file int) (rows string) {
	undo, found, path := errors.New("roll back"), new(damageLog), w.stores[file][0].path
	err := atOneInstant(w.Context(), path, func(logs *logCut) error {
		return inTransaction(w.Context(), path, existingFile, func(tx *conn) error {
			return errors.Join(logs.apply(tx, found), found.err(), undo, tx.QueryRow(`SELECT group_concat(line, char(10)) FROM (
				SELECT concat_ws(' ', name, seq, base, quote(data), quote(prev)) AS line FROM room
				UNION ALL SELECT concat_ws(' ', name, n, quote(entry)) FROM journal ORDER BY 1)`).Scan(&rows))
		})
	})
	if err.Error() != undo.Error() {
		w.Fatal(err)
	}
	return rows
}

func TestLogChangesNoResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed := rand.Uint64()
		w, dirs := &twins{T: t, random: rand.New(rand.NewPCG(seed, 0))}, [2]string{fastDir(t), fastDir(t)}
		t.Log("seed", seed)
		for file, dir := range dirs {
			for process := range 2 {
				s := mustOpen(t, dir)
				s.hostLog.busy = func(int) bool { return file == 0 }
				w.stores[file][process] = s
				defer func() { must(t, errors.Join(s.Damage(), s.SyncFailure(), s.Shut())) }()
			}
		}
		for i := range w.rooms {
			w.rooms[i].claim.Room = roomName(i)
			w.claim(&w.rooms[i])
		}
		logged := 0
		for i := range 3000 {
			if w.step(); i%15 != 0 {
				continue
			}
			logged += count(t, w.stores[0][0], "_logged")
			if got, want := w.dump(0), w.dump(1); got != want {
				t.Fatalf("applying the logs after step %d:\n got %.3000s\nwant %.3000s", i, got, want)
			}
		}
		if logged < 200 {
			t.Errorf("only %d rooms were applied", logged)
		}
	})
}
