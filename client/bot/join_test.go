package bot

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/test/support/localnet"
	"github.com/limpet-games/limpet/wire"
)

// echoes is a gateway whose rooms send each input back, and then refuse it. It closes the connection at "hang up".
type echoes struct {
	all  sync.WaitGroup
	left []wire.Handle
	made []string // names and settings
}

func (e *echoes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e.all.Add(1)
	defer e.all.Done()
	ws, err := (&websocket.Upgrader{Subprotocols: []string{wire.Subprotocol}}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = ws.Close() }()
	for handle := wire.Handle(0); ; {
		_, msg, err := ws.ReadMessage()
		if err != nil {
			return
		}
		frames := [][]byte{answerTo(msg)}
		switch wire.TypeOf(msg) {
		case wire.TypeJoin:
			f, _ := wire.DecodeJoin(msg)
			handle++
			frames[0] = wire.Joined{Ref: f.Ref, Handle: handle, Kind: f.Kind, Name: cmp.Or(f.Name, "one"), Member: wire.MemberID(handle),
				Token: []byte("token"), Attach: wire.Attach{Epoch: 1, Incarnation: 1}}.Append(nil)
		case wire.TypeSettings:
			f, _ := wire.DecodeSettings(msg)
			e.made = append(e.made, f.Name, string(f.Part))
		case wire.TypeInput:
			f, _ := wire.DecodeInput(msg)
			if string(f.Payload) == "hang up" {
				return
			}
			frames = [][]byte{
				wire.Message{Type: wire.TypeMessage, Handle: f.Handle, Seq: wire.Seq(f.N), Payload: f.Payload}.Append(nil),
				wire.Failed{Handle: f.Handle, N: f.N, Code: wire.CodeRefused, Text: string(f.Payload)}.Append(nil),
				wire.Ack{Handle: f.Handle, Applied: f.N, Durable: f.N, Count: 1}.Append(nil),
			}
		case wire.TypeLeave:
			f, _ := wire.DecodeLeave(msg)
			e.left = append(e.left, f.Handle)
			frames[0] = wire.Left{Handle: f.Handle}.Append(nil)
		}
		for _, f := range frames {
			if f != nil && ws.WriteMessage(websocket.BinaryMessage, f) != nil {
				return
			}
		}
	}
}

// withEchoes returns a new gateway, and a squad of one bot that plays there for three seconds.
func withEchoes(t *testing.T, b Bot) (*echoes, *squad) {
	gateway := &echoes{}
	url := strings.Replace(localnet.NewServer(t, gateway).URL, "http", "ws", 1)
	s := newSquad([]Bot{b}, botproto.Order{
		Gateways: []string{url}, Tokens: []string{"token"}, Bots: 1, For: 3 * time.Second, Room: "one",
	})
	s.tally.netDial = localnet.NetDialer(t)
	return gateway, s
}

func TestTypedBotPlaysInTwoRooms(t *testing.T) {
	type Wave struct{ To string }
	synctest.Test(t, func(t *testing.T) {
		var got []string
		play := func(me Player) {
			profile := Join(me, "profile", "ann", nil)
			profile.Input(Wave{"bob"})
			me.Input("text")
			got = append(got, string(me.Receive()), string(profile.Receive()))
			me.Sleep(time.Hour)
		}
		gateway, s := withEchoes(t, Bot{Kind: "game", Typed: true, Play: play})
		var last botproto.Report
		s.run(t.Context(), func(r botproto.Report) { last = r })
		gateway.all.Wait()
		if !slices.Equal(got, []string{"text", `{"type":"Wave","To":"bob"}`}) || len(gateway.left) != 2 || len(last.Errors) > 0 {
			t.Errorf("received %q, left %v, errors %v", got, gateway.left, last.Errors)
		}
	})
}

func TestLostConnectionCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		play := func(me Player) {
			Join(me, "profile", "ann", nil)
			me.Input("hang up")
			me.Sleep(time.Hour)
		}
		gateway, s := withEchoes(t, Bot{Kind: "game", Play: play})
		var dropped uint64
		s.run(t.Context(), func(r botproto.Report) { dropped += r.Last.Dropped })
		if gateway.all.Wait(); dropped != 1 {
			t.Errorf("%d connections count as lost", dropped)
		}
	})
}

func TestErrorsOfHandlersAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		play := func(me Player) {
			me.Input("not your turn")
			me.Input(reason.TextInputFailed)
			me.Sleep(time.Hour)
		}
		gateway, s := withEchoes(t, Bot{Kind: "game", Play: play})
		var last botproto.Report
		s.run(t.Context(), func(r botproto.Report) { last = r })
		gateway.all.Wait()
		if len(last.Errors) != 1 || last.Errors[errInputFailed.Error()] != 1 {
			t.Errorf("errors: %v", last.Errors)
		}
	})
}

func TestBotCreatesItsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gateway, s := withEchoes(t, Bot{Kind: "game", Settings: struct{ Seats int }{8}, Play: func(me Player) { me.Sleep(time.Hour) }})
		s.run(t.Context(), func(botproto.Report) {})
		gateway.all.Wait()
		if !slices.Equal(gateway.made, []string{"one", `{"Seats":8}`}) || len(gateway.left) != 1 {
			t.Errorf("created %q, left %v", gateway.made, gateway.left)
		}
	})
}
