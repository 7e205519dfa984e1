package bot

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/test/support/localnet"
	"github.com/limpet-games/limpet/wire"
)

// cluster is a gateway with rooms that acknowledge everything at once, except while it is frozen.
type cluster struct {
	places       int64 // for connections
	freeze, thaw time.Duration

	began time.Time
	taken atomic.Int64
	all   sync.WaitGroup
}

func (c *cluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.all.Add(1)
	defer c.all.Done()
	if c.taken.Add(1) > c.places {
		http.Error(w, "too many connections from this address", http.StatusServiceUnavailable)
		return
	}
	ws, err := (&websocket.Upgrader{Subprotocols: []string{wire.Subprotocol}}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = ws.Close() }()
	for {
		_, msg, err := ws.ReadMessage()
		if err != nil {
			return
		}
		if age := time.Since(c.began); age >= c.freeze && age < c.thaw {
			time.Sleep(c.thaw - age)
		}
		if answer := answerTo(msg); answer != nil && ws.WriteMessage(websocket.BinaryMessage, answer) != nil {
			return
		}
	}
}

func answerTo(msg []byte) []byte {
	switch wire.TypeOf(msg) {
	case wire.TypeHello:
		return wire.Welcome{Minor: wire.Minor, Heartbeat: 60_000, InputLimit: 16_000, Gateway: "fake"}.Append(nil)
	case wire.TypeJoin:
		f, _ := wire.DecodeJoin(msg)
		return wire.Joined{Ref: f.Ref, Handle: 7, Kind: f.Kind, Name: f.Name, Member: 1, Token: []byte("token"),
			Attach: wire.Attach{Epoch: 1, Incarnation: 1}}.Append(nil)
	case wire.TypeInput:
		f, _ := wire.DecodeInput(msg)
		return wire.Ack{Handle: 7, Applied: f.N, Durable: f.N}.Append(nil)
	case wire.TypePing:
		echo, _ := wire.DecodePing(msg)
		return wire.AppendPing(nil, wire.TypePong, echo)
	case wire.TypeLeave:
		return wire.Left{Handle: 7}.Append(nil)
	}
	return nil
}

// load has 3 bots play for 20 s, and returns the last report and the most bots that were reported as waiting.
func load(t *testing.T, c *cluster, play func(Player)) (last botproto.Report, waiting int) {
	synctest.Test(t, func(t *testing.T) {
		c.began = time.Now()
		url := strings.Replace(localnet.NewServer(t, c).URL, "http", "ws", 1)
		s := newSquad([]Bot{{Kind: "game", Play: play}}, botproto.Order{
			Gateways: []string{url}, Tokens: []string{"token"}, Bots: 3, For: 20 * time.Second, Room: "one",
		})
		s.tally.netDial = localnet.NetDialer(t)
		s.run(t.Context(), func(r botproto.Report) { last, waiting = r, max(waiting, r.Waiting) })
		c.all.Wait()
	})
	if !last.Done {
		t.Fatal("there is no last report")
	}
	return last, waiting
}

func busy(me Player) {
	for {
		me.Input("go")
		me.Sleep(700 * time.Millisecond)
	}
}

func idle(me Player) { me.Receive() }

func TestHealthyClusterIsNotSilent(t *testing.T) {
	for name, play := range map[string]func(Player){"busy": busy, "idle": idle} {
		r, waiting := load(t, &cluster{places: 3}, play)
		if r.Playing != 3 || waiting > 0 || r.Total.Silence.Count > 0 || r.Total.Errors > 0 || len(r.KeptOut) > 0 {
			t.Errorf("%s bots: %+v", name, r)
		}
	}
}

func TestFrozenClusterIsNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		play   func(Player)
		inputs bool
	}{
		"busy":   {busy, true},
		"asking": {func(me Player) { me.Sleep(7 * time.Second); _, _ = me.Ask("what") }, true},
		"idle":   {idle, false},
	} {
		r, waiting := load(t, &cluster{places: 3, freeze: 6 * time.Second, thaw: time.Minute}, c.play)
		if r.Waiting != 3 || waiting != 3 || r.Total.Silence.Max < 14_000 {
			t.Errorf("%s bots: %d wait, silence %+v", name, r.Waiting, r.Total.Silence)
		}
		if c.inputs && (r.Total.Unanswered < 3 || r.Total.Errors < 3 || r.Total.Latency.P99 < 14_000) {
			t.Errorf("%s bots: %+v", name, r.Total)
		}
	}
}

func TestFreezeThatEndsIsMeasured(t *testing.T) {
	r, waiting := load(t, &cluster{places: 3, freeze: 6 * time.Second, thaw: 10 * time.Second}, busy)
	if s := r.Total.Silence; waiting != 3 || r.Waiting != 0 || r.Total.Unanswered != 0 || s.Count != 3 || s.Max < 3000 || s.Max > 4100 {
		t.Errorf("%d waited: %+v", waiting, r)
	}
}

func TestLateStatesAreSilence(t *testing.T) {
	for name, c := range map[string]struct {
		made, silence time.Duration // of the states that arrive after 12 s
	}{"quiet room": {12 * time.Second, 0}, "hung gateway": {time.Second, 11 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			p, began := newPlayer(t.Context(), newTally(), nil), time.Now()
			state := func(made time.Duration) {
				e := &client.Shared{Version: wire.Version(began.Add(made).UnixMilli())}
				p.measureState("game/one", e, time.Now())
				p.listen(e, time.Now())
			}
			state(0)
			time.Sleep(12 * time.Second)
			state(c.made)
			state(c.made + 50*time.Millisecond)
			if got := p.tally.report().Total.Silent; got != c.silence.Seconds() {
				t.Errorf("%s: %v s of silence", name, got)
			}
		})
	}
}

func TestBotsThatNeverGetInAreCounted(t *testing.T) {
	r, _ := load(t, &cluster{places: 1}, idle)
	if len(r.KeptOut) != 1 || r.Waiting != 0 {
		t.Errorf("%+v", r)
	}
	for reason, n := range r.KeptOut {
		if n != 2 || !strings.Contains(reason, "503 Service Unavailable: too many connections from this address") {
			t.Errorf("%d × %s", n, reason)
		}
	}
}

func TestBotsFetchTokensFromDev(t *testing.T) {
	var asked atomic.Int64
	serve := func(prefix string) *squad {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			asked.Add(1)
			_, _ = w.Write([]byte(prefix + r.URL.Path + r.URL.Query().Get("user")))
		}))
		t.Cleanup(server.Close)
		return newSquad(nil, botproto.Order{Gateways: []string{strings.Replace(server.URL, "http", "ws", 1)}})
	}
	if token := serve("eyJ").token(t.Context(), 1); token != "eyJ/dev/tokenbot-2" {
		t.Errorf("the token is %q", token)
	}
	other := serve("<html>")
	if token := other.token(t.Context(), 0) + other.token(t.Context(), 1); token != "" || asked.Load() != 2 {
		t.Errorf("another server gives %q, after %d requests", token, asked.Load())
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := botproto.DevToken(ended, "ws://game.example", "ann", ""); !errors.Is(err, botproto.ErrNotDev) {
		t.Errorf("another machine is asked: %v", err)
	}
}
