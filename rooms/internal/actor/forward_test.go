package actor

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

func TestEarlierBuildsRejectARoomOnlyWhileItForwards(t *testing.T) {
	kind := rooms.Kind{Name: "hoard", New: func() rooms.Handler { return &hoarder[int]{start: func(rooms.Room) {}} }, Routes: []rooms.Route{
		rooms.OnMessage(func(_ rooms.Handler, r rooms.Room, _ string, data []byte) (any, error) {
			return rooms.Forward[any](r, "bank/one", data)
		}),
	}}
	b := builds{t: t, now: time.Now()}
	expect := func(format int) {
		t.Helper()
		b.run(kind)
		data, _, err := b.Encoder().Encode()
		if err != nil {
			t.Fatal(err)
		}
		if body, err := checkpoint.Decode(data); err != nil || body.Format != format {
			t.Errorf("got %+v, %v, want format %d", body, err, format)
		}
	}
	b.run(kind)
	b.beginEvent(b.now)
	b.ownMail().Commit(mail.Event{Kind: mail.Received, Peer: mail.Address{Room: "purse/ann", Incarnation: 1}, N: 1, Service: mail.Game})
	expect(checkpoint.AwayFormat)
	b.refuse()
	expect(checkpoint.ExtendedFormat)
}
