package builds

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

type Score struct {
	Points map[string]int
	Level  int
	Bonus  int `json:",omitempty"`
}

// besideOlder returns the mediator of a fullHost whose rooms exchange scores.
func besideOlder() *Mediator {
	kind := rooms.Kind{Name: "k", New: func() rooms.Handler { return rooms.Base{} }, Routes: []rooms.Route{
		rooms.OnMessage(func(_ rooms.Handler, _ rooms.Room, _ string, s Score) (Score, error) { return s, nil }),
		rooms.OnReply(func(rooms.Handler, rooms.Room, string, Score, Score, error) {}),
		rooms.OnJoin(func(rooms.Handler, rooms.Room, rooms.Member, Score) error { return nil }),
	}}
	return New(Config{Node: "new#1", Build: compat.Describe("new", time.Now(), []rooms.Kind{kind}), Host: new(fullHost), Log: zerolog.Nop()})
}

func runBesideOlder(t *testing.T, test func(*testing.T, *Mediator)) {
	synctest.Test(t, func(t *testing.T) {
		m := besideOlder()
		go func() { _ = m.Run(t.Context()) }()
		synctest.Wait()
		test(t, m)
	})
}

func TestOnlyAChangedTypeIsKeptFromAnOlderHost(t *testing.T) {
	const usual, never = `{"Points":{"ann":1},"Level":1}`, time.Minute
	for role, name := range map[compat.Role]string{compat.Message: "Score", compat.LookupReply: "Score", compat.Reply: "", compat.Join: ""} {
		for _, c := range []struct {
			seen, sent string
			wait       time.Duration
		}{
			{usual, `{"Points":{"bob":2,"eve":3},"Level":2}`, 0},
			{"", usual, doubtWait},
			{`{"Points":null,"Level":0}`, usual, doubtWait},
			{usual, `{"Points":null,"Level":-1000}`, doubtWait},
			{usual, `{"Points":null,"Level":1,"Bonus":1}`, doubtWait},
			{`{"Points":null}`, `{"Points":null,"Level":0}`, doubtWait},
			{`{"Points":null}`, usual, never},
		} {
			runBesideOlder(t, func(t *testing.T, m *Mediator) {
				p := compat.Payload{Role: role, Room: "k/b", Peer: "k/a", Type: name, Data: []byte(c.seen)}
				m.Learn("old#1", p)
				p.Data, p.Author = []byte(c.sent), m.ID()
				began := time.Now()
				for m.CheckFor("old#1", p).Action != compat.Read && time.Since(began) < never {
					time.Sleep(doubtWait / 2)
				}
				if waited := time.Since(began); waited != c.wait {
					t.Errorf("%s %s after %s waits for %v, want %v", role, c.sent, c.seen, waited, c.wait)
				}
			})
		}
	}
}

func TestWithheldMessagesFailBeforeTheirSenderLeaves(t *testing.T) {
	runBesideOlder(t, func(t *testing.T, m *Mediator) {
		a, b := mail.Address{Room: "k/a"}, mail.Address{Room: "k/b"}
		old, added := []byte(`{"type":"Score","Points":null}`), []byte(`{"type":"Score","Points":null,"Level":1}`)
		m.LearnPacket("old#1", &mail.Packet{From: b, To: a, Messages: []mail.Message{{Data: old}}})
		batch := &mail.Packet{From: a, To: b}
		for i, data := range [][]byte{added, old, added} {
			batch.Messages = append(batch.Messages, mail.Message{N: uint64(i + 1), Data: data, Author: m.ID()})
		}
		if sent, _ := m.Screen("old#1", batch); len(sent.Messages) > 0 || !m.Withholds(AllRooms) || m.Withholds(b.Room) {
			t.Fatalf("only the messages of a should be withheld; sent %+v", sent.Messages)
		}

		settled := make(chan struct{}, 1)
		go func() {
			m.Settle(t.Context(), a.Room)
			settled <- struct{}{}
		}()
		synctest.Wait()
		want := []mail.Message{{N: 1, Service: mail.NoService}, batch.Messages[1], {N: 3, Service: mail.NoService}}
		if sent, _ := m.Screen("old#1", batch); !reflect.DeepEqual(sent.Messages, want) {
			t.Errorf("sent %+v, want %+v", sent.Messages, want)
		}
		for last := range uint64(4) {
			m.LearnPacket("old#1", &mail.Packet{Flags: mail.Ack, From: b, To: a, Last: last})
			time.Sleep(2 * settlePoll)
			if left := len(settled) > 0; left != (last == 3) {
				t.Errorf("the sender may leave after the acknowledgment of %d: %t", last, left)
			}
		}
	})
}

func TestLookupIgnoresARemovedField(t *testing.T) {
	m := besideOlder()
	earlier, later := compat.Describe("earlier", time.Time{}, nil), compat.Describe("later", time.Now().Add(time.Hour), nil)
	m.catalog.builds[earlier.ID], m.catalog.builds[later.ID] = earlier, later
	part, whole := reflect.TypeFor[struct{ Level int }](), reflect.TypeFor[Score]()
	const withMotto = `{"Points":null,"Level":1,"Bonus":1,"Motto":"ahoy"}`
	for i, c := range []struct {
		author compat.ID
		into   reflect.Type
		data   string
		read   bool
	}{
		{compat.Unknown, part, withMotto, true},
		{compat.Unknown, whole, withMotto, true},
		{earlier.ID, part, withMotto, true},
		{earlier.ID, whole, withMotto, false},
		{later.ID, part, withMotto, false},
		{compat.Unknown, part, `{"Rank":1}`, false},
		{earlier.ID, part, `{"Level":"1"}`, false},
	} {
		p := compat.Payload{Role: compat.LookupReply, Room: "k/a", Peer: "k/b", Type: "Score", Data: []byte(c.data), Author: c.author, Into: c.into}
		if v := m.CheckLookupReply(p); (v.Action == compat.Read) != c.read {
			t.Errorf("case %d has the verdict %+v", i, v)
		}
	}
}
