package sim

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
)

func runRepairs(t *testing.T, f func(s *script, w *operator)) {
	runScript(t, 1, func(s *script) {
		w := newOperator(s.simulation, s.r).(*operator)
		s.serveKindsOf(w)
		f(s, w)
	})
}

// begin creates an incident's rooms and gives the payer its order.
func (s *script) begin(in incident) {
	s.createRoom(in.payer)
	s.createRoom(in.payee)
	s.command(in.payer, string(mustJSON(in.order)))
	time.Sleep(100 * time.Millisecond)
}

func (s *script) archive(w *operator, room string) string {
	w.broken.Store(room, true)
	defer w.broken.Delete(room)
	archive, err := w.archive(s.r, room)
	s.must(err)
	return archive
}

// The payer breaks before it has stored the outcome of a payment that has arrived.
func TestScriptedUnarchivedRoomFinishesItsWorkOnce(t *testing.T) {
	runRepairs(t, func(s *script, w *operator) {
		in := incident{payer: "shop/a", payee: "shop/b", room: "shop/a"}
		in.order = order{Payee: in.payee, Payments: 1, Task: true, Alarm: 30 * time.Second}
		s.begin(in)
		archive := s.archive(w, in.payer)
		if time.Sleep(15 * time.Second); s.hostOf(in.payee) != nil {
			t.Error("the archive keeps its payee in memory")
		}
		s.createRoom(in.payer) // which tells the payee that the archived room has ended
		s.command(in.payee, "{}")
		time.Sleep(time.Second)
		s.must(w.unarchive(s.r, in.payer, archive))
		time.Sleep(20 * time.Second)
		w.verify(s.r, in)
	})
}

// A message that an archived room has applied must not fail. One that it has not must fail, and stay failed.
func TestScriptedMessagesToAnArchivedRoom(t *testing.T) {
	runRepairs(t, func(s *script, w *operator) {
		for _, payee := range []string{"shop/b", "journaled-shop/b"} {
			in := incident{payer: "shop/pays-" + kindOf(payee), payee: payee, room: payee, order: order{Payee: payee, Payments: 1}}
			s.begin(in)
			w.broken.Store(payee, true)
			w.crash(s.r, payee)
			w.crash(s.r, in.payer)
			archive := s.archive(w, payee)
			time.Sleep(10 * time.Second)
			var payer shopState
			if s.query(s.r, in.payer, "{}", &payer) && (len(payer.Paid) > 0 || payer.Failed > 0) {
				t.Errorf("%s has %+v, but its crash has lost the outcome, so it must wait for %s", in.payer, payer, payee)
			}
			s.must(w.unarchive(s.r, payee, archive))
			time.Sleep(10 * time.Second)
			w.verify(s.r, in)
		}

		in := incident{payer: "shop/late", payee: "shop/b", room: "shop/b", order: order{Payee: "shop/b", Payments: 1}}
		s.createRoom(in.payer)
		time.Sleep(time.Minute) // the payee is no longer new
		archive := s.archive(w, in.payee)
		var mu sync.Mutex
		var copies []func()
		stop := fault.Duplicate(func(resend func()) {
			mu.Lock()
			defer mu.Unlock()
			copies = append(copies, resend)
		})
		s.command(in.payer, string(mustJSON(in.order)))
		time.Sleep(time.Second)
		stop()
		s.must(w.unarchive(s.r, in.payee, archive))
		s.command(in.payee, "{}")
		for _, resend := range copies {
			resend()
		}
		time.Sleep(time.Second)
		var payer, payee shopState
		if s.query(s.r, in.payer, "{}", &payer) && s.query(s.r, in.payee, "{}", &payee) && (payer.Failed != 1 || payee.Received != 1) {
			t.Errorf("%d payments have failed and %d arrived in all, want 1 and 1", payer.Failed, payee.Received)
		}
	})
}

// The host crashes between the checkpoint and the journal of a room that it unarchives.
func TestScriptedInterruptedUnarchiving(t *testing.T) {
	runRepairs(t, func(s *script, w *operator) {
		in := incident{payer: "journaled-shop/a", payee: "shop/b", room: "journaled-shop/a"}
		in.order = order{Payee: in.payee, Payments: 1, Alarm: 10 * time.Second}
		s.begin(in)
		archive := s.archive(w, in.payer)
		time.Sleep(10 * time.Second)
		wait := s.at("store.Append", func(p *process) { p.kill() })
		s.callNode(s.hosts[0], http.MethodPost, "/v1/put-back", "", `{"room":"`+archive+`"}`)
		wait()
		s.replace(s.hosts[0])
		time.Sleep(10 * time.Second)
		if res := s.call(s.r, http.MethodPost, commandPath(in.payer), "", "{}"); res.ok() {
			t.Errorf("half of the room runs: %s", res)
		}
		s.request(http.MethodPost, "/v1/put-back", `{"room":"`+archive+`"}`)
		time.Sleep(10 * time.Second)
		w.verify(s.r, in)
	})
}

// A room of the archive's name comes and goes, as one does if an unarchiving is interrupted.
func TestScriptedArchiveOutlastsALaterRoomOfItsName(t *testing.T) {
	runRepairs(t, func(s *script, w *operator) {
		in := incident{payer: "shop/a", payee: "journaled-shop/b", room: "journaled-shop/b"}
		in.order = order{Payee: in.payee, Payments: 1}
		s.begin(in)
		w.broken.Store(in.payer, true)
		w.broken.Store(in.payee, true)
		w.crash(s.r, in.payee)
		w.crash(s.r, in.payer)
		archive := s.archive(w, in.payee)
		s.createRoom(in.payee)
		s.must(w.close(s.r, in.payee))
		w.broken.Delete(in.payer)
		time.Sleep(time.Minute)
		s.command(in.payer, "{}")
		time.Sleep(20 * time.Second)
		s.must(w.unarchive(s.r, in.payee, archive))
		time.Sleep(20 * time.Second)
		w.verify(s.r, in)
	})
}
