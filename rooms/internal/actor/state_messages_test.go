package actor

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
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

func TestRoomDoesNotLoadWithoutItsReplyRoute(t *testing.T) {
	versions := creditVersions()
	versions["no routes"] = creditVersion{lost: "message Credit"}
	old := payer(versions["same"].replies)
	for name, v := range versions {
		_, err := redeploy(t, old, payer(v.replies))
		if v.lost == "" && err != nil || v.lost != "" && (err == nil || !strings.Contains(err.Error(), `["`+v.lost+`"]`)) {
			t.Errorf("%s: %v; want %q", name, err, v.lost)
		}
		if _, err := redeploy(t, old, payer(v.replies, "message Credit")); err != nil {
			t.Errorf("%s, declared obsolete: %v", name, err)
		}
		if _, err := redeploy(t, payer(v.replies), payer(v.replies)); err != nil {
			t.Errorf("%s, in the build that saved it: %v", name, err)
		}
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
		var lost Losses
		if lost.AddUndeliverable(r, map[string]rooms.Kind{"bank": {Routes: v.messages}}); lost.String() != v.lost {
			t.Errorf("%s: lost %q, want %q", name, lost, v.lost)
		}
	}
}
