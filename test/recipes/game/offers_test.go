package game

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func listed(p *roomtest.Player) []*Offer {
	var seen struct{ Offers map[string]*Offer }
	p.Sees(&seen)
	return slices.Collect(maps.Values(seen.Offers))
}

func TestOfferOutlastsItsCreatorAndCrashes(t *testing.T) {
	for delay := time.Duration(0); delay < 300*time.Millisecond; delay += 25 * time.Millisecond {
		w := roomtest.NewWorld(t, OffersKind(), PostalKind())
		w.SetLatency(50 * time.Millisecond)
		ann := w.Join("offers/all", "ann", nil)
		ann.Input(PostOffer{DaysPerMove: 3})
		ann.Leave()
		w.Crash()
		w.Advance(listedFor - time.Hour)

		bob, cy := w.Join("offers/all", "bob", nil), w.Join("offers/all", "cy", nil)
		if len(listed(bob)) != 1 {
			t.Fatal("the offer is not listed")
		}
		name := listed(bob)[0].Name
		cy.Input(WithdrawOffer{name})
		bob.Input(AcceptOffer{name})
		w.Advance(delay)
		w.Crash()
		cy.Input(AcceptOffer{name})
		w.Advance(24 * time.Hour)

		if got := listed(w.Join("offers/all", "ann", nil)); len(got) != 1 || !got[0].Started || got[0].Opponent != "bob" {
			t.Fatalf("with a crash after %s, ann does not find her match against bob", delay)
		}
		for user, plays := range map[string]bool{"ann": true, "bob": true, "cy": false} {
			if _, err := w.TryJoin("postal/"+name, user, nil); (err == nil) != plays {
				t.Errorf("%s joins the match: %v", user, err)
			}
		}
	}
}

func TestOffersEnd(t *testing.T) {
	w := roomtest.NewWorld(t, OffersKind()) // no match can be created
	ann, bob := w.Join("offers/all", "ann", nil), w.Join("offers/all", "bob", nil)
	wantAfter := func(d time.Duration, want int) {
		t.Helper()
		w.Advance(d)
		if got := len(listed(bob)); got != want {
			t.Fatalf("%d offers are listed, want %d", got, want)
		}
	}
	for range offersPerUser + 1 {
		ann.Input(PostOffer{DaysPerMove: 1})
	}
	wantAfter(time.Second, offersPerUser)
	name := listed(bob)[0].Name
	bob.Input(AcceptOffer{name})
	w.Advance(time.Minute)
	ann.Input(WithdrawOffer{name}) // it is open again
	wantAfter(time.Second, offersPerUser-1)
	wantAfter(listedFor+time.Hour, 0)
}

func TestFuzzOffers(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: []rooms.Kind{OffersKind(), PostalKind()}})
}
