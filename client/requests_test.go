package client

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/wire"
)

type outcome struct {
	answer string
	err    error
}

// asks sends a request, and returns once it is on its way.
func (m *member) asks(n wire.Input, payload string) chan outcome {
	m.Helper()
	out := make(chan outcome, 1)
	go func() {
		answer, err := m.r.Request(context.Background(), []byte(payload))
		out <- outcome{string(answer), err}
	}()
	m.wantRequest(m.conn, n, payload)
	return out
}

func (m *member) wantRequest(c *fakeConn, n wire.Input, payload string) {
	m.Helper()
	if f := want(c, wire.TypeRequest, wire.DecodeRequest); f.N != n || string(f.Payload) != payload {
		m.Fatalf("request %d %q, want %d %q", f.N, f.Payload, n, payload)
	}
}

func wantCode(t *testing.T, o outcome, code wire.Code) {
	t.Helper()
	if e := (*wire.Error)(nil); !errors.As(o.err, &e) || e.Code != code {
		t.Errorf("%q, %v, want %s", o.answer, o.err, code)
	}
}

func TestRequestsOutliveTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := joined(t, nil)
		refused := m.asks(1, "sell")
		m.conn.send(wire.Answer{Handle: 7, N: 1, Code: wire.CodeRefused, Payload: []byte("not your turn")})
		wantCode(t, <-refused, wire.CodeRefused)

		had, lost, late := m.asks(2, "had"), m.asks(3, "lost"), m.asks(4, "late")
		m.conn.ws.Close()
		conn := m.f.accept()
		conn.resume(wire.Attach{How: wire.HowResumed, Host: "host-1", Epoch: 1000, Incarnation: 1000, Applied: 3, Durable: 3})
		m.wantRequest(conn, 2, "had")
		m.wantRequest(conn, 3, "lost")
		m.wantRequest(conn, 4, "late")
		conn.send(wire.Answer{Handle: 8, N: 2, Payload: []byte("oar")}, wire.Answer{Handle: 8, N: 2, Payload: []byte("again")},
			wire.Answer{Handle: 8, N: 3, Code: wire.CodeAnswerLost})
		if o := <-had; o.answer != "oar" || o.err != nil {
			t.Errorf("%+v", o)
		}
		wantCode(t, <-lost, wire.CodeAnswerLost)
		conn.send(wire.Left{Handle: 8, Code: wire.CodeKicked})
		wantCode(t, <-late, wire.CodeKicked)
	})
}

// Of inputs with a key only the newest need come, but each other input is applied with what was the newest when it was
// sent. Frames are lost on the way, and the room goes back to what is durable.
func TestOnlyTheNewestOfSomeInputs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := newInputs(10_000, 1<<20)
		type said struct{ key, text string } // key "" for one that counts by itself
		var all, room []said
		var counts []wire.Input // the number of each in room
		applied, durable := wire.Input(0), 0
		deliver := func(lossy bool) {
			for q.pending() {
				msg := q.take(1, nil)
				if lossy && rapid.IntRange(0, 9).Draw(t, "lost") == 0 {
					q.rewind(applied + 1)
					return
				}
				if f, err := wire.DecodeInput(msg); err == nil && wire.TypeOf(msg) == wire.TypeInput && f.N == applied+1 {
					var s said
					fmt.Sscanf(string(f.Payload), "%1s%s", &s.key, &s.text)
					room, counts, applied = append(room, s), append(counts, f.N), f.N
				} else if f, err := wire.DecodeSkip(msg); err == nil && wire.TypeOf(msg) == wire.TypeSkip && f.From <= applied+1 {
					applied = max(applied, f.To)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"send": func(t *rapid.T) {
				s := said{rapid.SampledFrom([]string{"a", "b", "-"}).Draw(t, "key"), fmt.Sprint(len(all))}
				in := input{latest: s.key != "-", key: s.key}
				q.add(in, []byte(s.key+s.text))
				all = append(all, s)
			},
			"deliver": func(t *rapid.T) { deliver(true) },
			"store": func(t *rapid.T) {
				durable = len(room)
				q.applied = applied
				q.forget(applied)
			},
			"crash": func(t *rapid.T) {
				room, counts = room[:durable], counts[:durable]
				applied = q.durable
				q.rewind(applied + 1)
			},
		})
		deliver(false)
		now, at := map[string]string{}, 0
		for _, s := range all {
			if now[s.key] = s.text; s.key != "-" {
				continue
			}
			seen := map[string]string{}
			for _, r := range room[:at] {
				seen[r.key] = r.text
			}
			for ; seen["-"] != s.text; at++ {
				if at == len(room) {
					t.Fatalf("%q has not come: sent %v, applied %v", s.text, all, room)
				}
				seen[room[at].key] = room[at].text
			}
			for key, text := range now {
				if seen[key] != text {
					t.Fatalf("%q was applied with %s %q, want %q: sent %v, applied %v", s.text, key, seen[key], text, all, room)
				}
			}
		}
	})
}

func TestSteeringPilesUpNowhere(t *testing.T) {
	q := newInputs(10, 1000)
	payload, buf := make([]byte, 50), make([]byte, 0, 128)
	steer := func() { q.add(input{latest: true, key: "way"}, payload) }
	for range 5000 { // offline
		steer()
	}
	if q.count() != 1 || q.next != 2 || cap(q.data) > 4096 {
		t.Errorf("%d are kept, the next is %d, in %d bytes", q.count(), q.next, cap(q.data))
	}
	if n := testing.AllocsPerRun(1000, func() { steer(); buf = q.take(1, buf[:0]) }); n != 0 || q.count() != 1 { // while the store is away
		t.Errorf("%v allocations an input, %d are kept", n, q.count())
	}
}
