package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

const (
	duelRewind    = 800 * time.Millisecond
	duelAllowance = 600 * time.Millisecond // 100 ms and two ticks

	dawdle    = "dawdle" // an input that keeps the room busy
	dawdleFor = 400 * time.Millisecond
)

// duel is a room that checks the view time of each input against the claim in its payload. Like a chain, it hashes what
// it reads, so that players notice a replay that reads something else. A request also returns its sender's RTT.
type duel struct {
	rooms.Base
	s     *simulation             `cbor:"-"`
	view  struct{ Now time.Time } `cbor:"-"`
	state struct {
		Hash uint64
		Past rooms.History[int]
	}
}

var duelRoutes = []rooms.Route{rooms.OnInput((*duel).Input), rooms.OnRequest((*duel).Request)}

func (d *duel) State() any         { return &d.state }
func (d *duel) Shared() rooms.View { return &d.view }

func (d *duel) Tick(r rooms.Room, _ time.Duration) {
	d.view.Now = r.Now()
	d.state.Past.Add(r.Now(), r.Rand().Int())
	for m := range r.Members {
		if !rooms.ViewTime(m).Equal(r.Now()) {
			d.s.failf(r.Kind(), "a view time has outlasted its input")
		}
		d.add(r, rooms.RTT(m))
	}
}

func (d *duel) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if string(data) == dawdle {
		time.Sleep(dawdleFor)
		return nil
	}
	var claim time.Time
	if err := json.Unmarshal(data, &claim); err != nil {
		panic(err)
	}
	got, rtt := r.Now().Sub(rooms.ViewTime(m)), rooms.RTT(m)
	rewindAt := func(at time.Time) time.Duration {
		if claim.IsZero() {
			return 0
		}
		return max(0, min(at.Sub(claim), rtt+duelAllowance, duelRewind))
	}
	// An input that an outage has delayed may keep the rewind that it would have had. View times are whole milliseconds.
	want, sent := rewindAt(r.Now()), rooms.SentTime(m)
	keepsItsTime := !sent.Equal(r.Now()) && (got-rewindAt(sent)).Abs() <= time.Millisecond
	if got != want && !keepsItsTime || rtt > time.Second {
		d.s.failf(r.Kind(), "rewinds by %v for a claim of %v and a round trip of %v, want %v", got, r.Now().Sub(claim), rtt, want)
	}
	before, after, fraction := d.state.Past.At(rooms.ViewTime(m))
	d.add(r, got, before, after, fraction)
	d.s.count("view times", 1)
	return nil
}

func (d *duel) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	_ = d.Input(r, m, data)
	return json.Marshal(rooms.RTT(m))
}

func (d *duel) add(r rooms.Room, values ...any) {
	from := d.state.Hash
	d.state.Hash = xxhash.Sum64String(fmt.Sprint(from, values))
	r.All().Send(mustJSON(chainLink{From: from, To: d.state.Hash}))
}

// lag has players send true, forged and no view times. In the end, the room must know their round trips, and
// the history the cause of their lag.
type lag struct {
	s    *simulation
	kind rooms.Kind
}

func newLag(s *simulation, r random) workload {
	return &lag{s, rooms.Kind{
		Name: "duel", New: func() rooms.Handler { return &duel{s: s} }, Routes: duelRoutes, TickRate: 4, Grace: longGrace, MaxRewind: duelRewind,
		Durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal(), rooms.Journal()}),
	}}
}

func (w *lag) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *lag) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i := range 2 {
		p, r := w.s.newPlayer(fmt.Sprint("duelist-", i)), r.fork()
		wg.Go(func() { w.play(ctx, r, p) })
	}
	wg.Wait()
}

func (w *lag) play(ctx context.Context, r random, p *player) {
	const room = "duel/d1"
	var last uint64
	var version atomic.Int64
	t, err := p.open(room, nil, nil, func(_ *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Shared:
			version.Store(int64(e.Version))
		case *client.Gap:
			last = 0
		case *client.Rewound:
			if last = 0; w.kind.Durability.Journaled() {
				w.s.failf(room, "was rewound")
			}
		case *client.Message:
			var link chainLink
			if json.Unmarshal(e.Payload, &link) != nil || last != 0 && link.From != last {
				w.s.failf(room, "message %d does not follow from the one before", e.Seq)
			}
			last = link.To
		}
	})
	if err != nil {
		w.s.failf(room, "join: %v", err)
		return
	}
	defer t.Close()
	for r.pause(ctx, 0, 2*time.Second) && err == nil {
		w.s.net.SetDelayOf(p.IP(), r.between(0, 150*time.Millisecond))
		seen := time.UnixMilli(version.Load())
		claim := pick(r, []time.Time{seen, seen, seen.Add(-time.Minute), seen.Add(time.Minute), {}})
		_, err = t.room.SendAt(claim, mustJSON(claim))
	}
	if err != nil {
		w.s.failf(room, "send: %v", err)
		return
	}
	const delay = 40 * time.Millisecond // each way
	w.s.net.SetDelayOf(p.IP(), delay)
	asking, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	var rtt time.Duration
	for ; err == nil && (rtt < 2*delay*9/10 || rtt > 5*delay); time.Sleep(time.Second) {
		var response []byte
		seen := time.UnixMilli(version.Load())
		if response, err = t.room.RequestAt(asking, seen, mustJSON(seen)); err == nil {
			err = json.Unmarshal(response, &rtt)
		}
	}
	if err != nil {
		w.s.failf(room, "measures a round trip of %v on a line with a delay of %v: %v", rtt, delay, err)
		return
	}
	w.checkCauses(r, p, t)
}

// checkCauses makes first the room slow and then the player's line, when nothing else is.
func (w *lag) checkCauses(r random, p *player, t *tab) {
	const slowLine = 200 * time.Millisecond // each way
	time.Sleep(3 * time.Second)
	began := time.Now()
	if _, err := t.room.Send([]byte(dawdle)); err != nil {
		w.s.failf(p.name, "send: %v", err)
	}
	time.Sleep(3 * time.Second)
	if got := causesOf(w.s.eventsOf(r, p.name, began)); got != "room" {
		w.s.failf(p.name, "the lag of a slow room is blamed on %q", got)
	}
	w.s.net.SetDelayOf(p.IP(), slowLine)
	time.Sleep(5 * time.Second)
	if got := causesOf(w.s.eventsOf(r, p.name, began)); got != "connection room" {
		w.s.failf(p.name, "the lag of a slow room and a slow line is blamed on %q", got)
	}
	w.s.count("causes of lag", 2)
}

// eventsOf returns a user's history since a time.
func (s *simulation) eventsOf(r random, user string, since time.Time) []api.Event {
	query := url.Values{"user": {user}, "from": {since.Format(time.RFC3339Nano)}}
	res := s.retry(r, http.MethodGet, "/v1/player?"+query.Encode(), "", "")
	var p api.Player
	if !res.ok() || json.Unmarshal([]byte(res.body), &p) != nil || p.Answered < p.Asked {
		s.failf(user, "the request for the player's history was answered %s", res)
	}
	return p.Events
}

// causesOf lists the causes of the lag among events, in alphabetical order.
func causesOf(events []api.Event) string {
	var all []string
	for _, e := range events {
		if e.Cause != "" {
			all = append(all, string(e.Cause))
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}
