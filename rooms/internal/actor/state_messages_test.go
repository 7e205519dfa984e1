package actor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

func onReplyTo[In any]() []rooms.Route {
	return []rooms.Route{rooms.OnReply(func(rooms.Handler, rooms.Room, string, In, any, error) {})}
}

func onMessageOf[In any]() []rooms.Route {
	return []rooms.Route{rooms.OnMessage(func(rooms.Handler, rooms.Room, string, In) (any, error) { return nil, nil })}
}

// payer returns a kind whose new rooms send a Credit, and a Notice that has no routes.
func payer(routes []rooms.Route, obsolete ...string) rooms.Kind {
	return rooms.Kind{Name: "hoard", Routes: routes, Obsolete: obsolete, New: func() rooms.Handler {
		return &hoarder[int]{start: func(r rooms.Room) {
			if rooms.Send(r, "bank/one", []byte(`{"type":"Credit","Gold":50,"Tip":0,"Items":[{"N":1}]}`)) != nil ||
				rooms.Send(r, "log/one", []byte(`{"type":"Notice"}`)) != nil {
				panic("not sent")
			}
		}}
	}}
}

// creditVersion is one build's routes for the Credit, and what they have no place for.
type creditVersion struct {
	replies, messages []rooms.Route
	lost              string
}

func versionOf[In any](lost string) creditVersion {
	return creditVersion{onReplyTo[In](), onMessageOf[In](), lost}
}

func creditVersions() map[string]creditVersion {
	type item struct{ N int }
	type items struct{ Items []item }
	type Credit struct {
		Gold, Tip int
		items
	}
	type Payment Credit
	all := map[string]creditVersion{"same": versionOf[Credit](""), "bytes": versionOf[[]byte](""), "type": versionOf[Payment]("message Credit")}
	{
		type Credit struct {
			Coins int `json:"gold"`
			Items []*item
			Added string
		}
		all["compatible"] = versionOf[Credit]("")
	}
	{
		type Credit struct {
			Coins int
			items
		}
		all["field"] = versionOf[Credit]("message Credit.Gold")
	}
	{
		type Credit struct {
			Gold, Tip int
			Items     []struct{ Count int }
		}
		all["inner field"] = versionOf[Credit]("message Credit.Items.N")
	}
	{
		type Credit struct {
			Gold string
			items
		}
		all["retyped"] = versionOf[Credit]("message Credit")
	}
	return all
}

// builds runs one room under successive builds.
type builds struct {
	*Room
	t   *testing.T
	now time.Time
}

// run starts the room under a build, from the checkpoint of the previous one.
func (b *builds) run(k rooms.Kind) {
	b.t.Helper()
	k, err := k.Checked()
	cfg := Config{Kind: &k, Room: "hoard/one", Incarnation: 1, Epoch: 1}
	if err == nil && b.Room != nil {
		cfg.Epoch = b.env.Epoch + 1
		cfg.Saved, _, err = b.Encoder().Encode()
	}
	if cfg.Build = fmt.Sprint(cfg.Epoch); err == nil {
		b.Room, err = New(cfg, b.now)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// live lets a second pass, in which the room is saved.
func (b *builds) live() {
	b.now = b.now.Add(time.Second)
	b.Saved(b.now, b.Encoder().Mark())
	b.Flush(b.now)
}

// refuse gives the oldest message to the bank its outcome.
func (b *builds) refuse() {
	for _, l := range b.mail.Box().Save().Lanes {
		if l.Room == "bank/one" && b.beginEvent(b.now) {
			b.mail.Commit(mail.Event{Kind: mail.Resolved, Peer: mail.Address{Room: l.Room}, N: l.Pending[0].N, Code: mail.Refused})
		}
	}
}

func TestBuildWithoutAReplyRouteIsFound(t *testing.T) {
	versions := creditVersions()
	versions["no routes"] = creditVersion{lost: "message Credit"}
	old := payer(versions["same"].replies)
	for name, v := range versions {
		check := func(lost string, kinds ...rooms.Kind) {
			b := builds{t: t, now: time.Now()}
			for _, k := range kinds {
				b.run(k)
			}
			got := b.Unrouted()
			if err := b.Unrouted().OfReplies(); got.String() != lost || (err == nil) != (lost == "") {
				t.Errorf("%s: lost %q, error %v; want %q", name, got, err, lost)
			}
		}
		check(v.lost, old, payer(v.replies))
		check(v.lost, old, payer(v.replies), payer(v.replies))
		check("", old, payer(v.replies), old)
		check("", old, payer(v.replies, "message Credit"))
		check("", payer(v.replies), payer(v.replies))
	}
}

func TestOutcomeWaitsForItsRoute(t *testing.T) {
	type Credit struct {
		Gold, Tip int
		Items     []struct{ N int }
	}
	refunded := 0
	old := payer([]rooms.Route{rooms.OnReply(func(_ rooms.Handler, _ rooms.Room, _ string, sent Credit, _ any, err error) {
		if err != nil {
			refunded += sent.Gold
		}
	})})
	for name, routes := range map[string][]rooms.Route{"no routes": nil, "field": creditVersions()["field"].replies} {
		for _, obsolete := range []bool{false, true} {
			refunded = 0
			b := builds{t: t, now: time.Now()}
			b.run(old)
			b.run(payer(routes))
			b.refuse()
			for range 2 {
				b.live()
				if next := b.retry.Next(); b.Failure() != nil || b.Unrouted().OfReplies() == nil || !next.After(b.now) {
					t.Fatalf("%s: failure %v, kept %+v until %v", name, b.Failure(), b.Retry().Calls(), next)
				}
				b.run(payer(routes))
			}
			want := 50
			if obsolete {
				want = 0
				b.run(payer(routes, "message Credit"))
				b.live()
			}
			b.run(old)
			if b.live(); refunded != want || b.Retry().Calls() != nil {
				t.Errorf("%s: refunded %d, want %d; kept %+v", name, refunded, want, b.Retry().Calls())
			}
		}
	}
}

func TestOutcomeThatCannotWaitFailsItsRoom(t *testing.T) {
	b := builds{t: t, now: time.Now()}
	b.run(payer(creditVersions()["same"].replies))
	b.run(payer(nil))
	for b.retry.Fits(rooms.MaxMessageBytes) {
		b.retry.Keep(poison.ID{}, checkpoint.Delivery{Kind: poison.Timer, Data: make([]byte, 32<<10)}, false)
	}
	if b.refuse(); b.Failure() == nil || !strings.Contains(b.Failure().Error(), "message Credit") {
		t.Errorf("the room's failure is %v", b.Failure())
	}
}

func TestUndeliverableMessages(t *testing.T) {
	kind, err := payer(nil).Checked()
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(Config{Kind: &kind, Room: "hoard/one", Incarnation: 1, Epoch: 1}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for name, v := range creditVersions() {
		lost := r.Unrouted()
		r.mail.AddUndeliverable(&lost, map[string]rooms.Kind{"bank": {Routes: v.messages}})
		if lost.String() != v.lost {
			t.Errorf("%s: lost %q, want %q", name, lost, v.lost)
		}
	}
}
