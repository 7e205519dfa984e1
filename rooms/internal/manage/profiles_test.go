package manage

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

type nameCard struct{ User, Name string }

// namedProfile takes its card from cards whenever it starts.
type namedProfile struct {
	rooms.Base
	cards *sync.Map
	state struct {
		GuildName string
		Pet, Card nameCard
		Friends   map[string]nameCard
	}
}

func (p *namedProfile) State() any { return &p.state }

func (p *namedProfile) Start(r rooms.Room, _ rooms.Start) {
	card, _ := p.cards.Load("profile/" + r.Name())
	p.state.Card, p.state.Pet.Name, p.state.GuildName = card.(nameCard), "Axolotl", "Reef"
	p.state.Friends = map[string]nameCard{"x": {Name: "Friend"}}
}

func TestProfilesAreFoundByIDAndName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const crowd = 210 // more than one call lists
		var cards sync.Map
		var reads atomic.Int64
		h := start(t, rooms.Kind{
			Name: "profile", PerUser: true, Durability: rooms.Checkpoint(time.Second), EmptyAfter: 5 * time.Second,
			New: func() rooms.Handler {
				reads.Add(1)
				return &namedProfile{cards: &cards}
			},
		})
		play := func(user, name string) {
			room := rooms.UserRoom("profile", user)
			if _, exists := cards.Swap(room, nameCard{user, name}); exists {
				activate(t, h, wire.RoomID(room), wire.ModeJoin, 0)
			} else if _, err := h.Engine.Create(t.Context(), wire.RoomID(room), 0, directory.Made{ID: wire.Instance{1}}); err != nil {
				t.Fatal(err)
			}
		}
		page := func(o api.ProfilesOrder) api.ProfilesPage {
			p, err := h.Profiles(t.Context(), o)
			if err != nil || p.Unreadable > 0 || len(p.Profiles) > api.MaxProfiles {
				t.Fatalf("%+v: %+v, %v", o, p, err)
			}
			return p
		}
		finds := func(text, want string) {
			t.Helper()
			p := page(api.ProfilesOrder{Text: text})
			all := p.Profiles
			for p.Next != "" {
				p = page(api.ProfilesOrder{Text: text, After: p.Next})
				all = append(all, p.Profiles...)
			}
			var got string
			if len(all) > 0 {
				best := slices.MinFunc(all, api.Profile.Compare)
				got = best.User + ": " + best.Name
			}
			if got != want {
				t.Errorf("%q finds %q first, want %q", text, got, want)
			}
		}
		play("Ann", "Salty")
		play("Zoe@example.com", "Zoë  Straße")
		play("odysseus", "Οδυσσεύς")
		time.Sleep(time.Second)
		for n := range crowd {
			play(fmt.Sprint("u", n), fmt.Sprint("Salty Gull ", n))
		}
		time.Sleep(time.Minute)
		if n := h.Engine.Rooms(); n > 0 {
			t.Fatalf("%d rooms are still loaded", n)
		}
		finds("SALTY", "Ann: Salty")
		finds("aNN", "Ann: Salty")
		finds(" zoe STRASSE ", "Zoe@example.com: Zoë  Straße")
		finds("ZOE@EXAMPLE", "Zoe@example.com: Zoë  Straße")
		finds("ΟΔΥΣΣΕΥΣ", "odysseus: Οδυσσεύς")
		finds("friend", "")
		finds("user", "") // only the hashed name of a room has that

		named := page(api.ProfilesOrder{Users: []string{"nobody", "Zoe@example.com"}}).Profiles
		if len(named) != 1 || named[0].User != "Zoe@example.com" || named[0].Name != "Zoë  Straße" {
			t.Errorf("the names of two users are %+v", named)
		}

		reads.Store(0)
		finds("gull 209", "u209: Salty Gull 209")
		if first := page(api.ProfilesOrder{Text: "gull 209"}); len(first.Profiles) != 1 || reads.Load() > crowd/10 {
			t.Errorf("later searches read %d states, and begin with %+v", reads.Load(), first)
		}

		play("odysseus", "Nobody")
		time.Sleep(time.Minute)
		finds("οδυσσευς", "")
		finds("nobody", "odysseus: Nobody")
		if _, err := h.CloseStored(t.Context(), api.RoomOrder{Room: "profile/odysseus"}); err != nil {
			t.Fatal(err)
		}
		finds("nobody", "")
		if _, err := h.Profiles(t.Context(), api.ProfilesOrder{Text: strings.Repeat("x", 300)}); err == nil {
			t.Error("a text that no name can contain is accepted")
		}
	})
}
