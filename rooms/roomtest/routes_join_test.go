package roomtest_test

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	Outfit  struct{ Hat string }
	Rules   struct{ Rounds int }
	Pass    struct{ Level int }
	Greeted struct{ Text string }
	Depart  struct{ To string }
	Ratio   struct{ Kills, Deaths float64 }
)

// inn uses a typed route for everything.
type inn struct {
	rooms.Base
	Rules  Rules
	Guests []string
	Errors []string
}

func (h *inn) State() any { return h }

func (h *inn) configure(_ rooms.Room, rules Rules) error {
	h.Rules = rules
	return nil
}

func admitToInn(ctx context.Context, a rooms.Applicant) (string, error) {
	if a.User == "mallory" {
		var ratio float64
		return "", a.Lookup(ctx, "inn/a", Ratio{Kills: 1}, &ratio)
	}
	return fmt.Sprint(string(a.Claims), a.Guest, a.Address), nil
}

func (h *inn) join(r rooms.Room, m rooms.Member, o Outfit, admitted string) error {
	h.Guests = append(h.Guests, fmt.Sprint(o.Hat, " ", admitted, " ", string(m.Claims()), rooms.Guest(m), rooms.Address(m)))
	rooms.Tell(r, m, Greeted{"welcome"})
	return nil
}

func (h *inn) depart(r rooms.Room, _ rooms.Member, d Depart) error {
	to := rooms.To{Kind: "inn", Name: d.To, Configure: Rules{3}, Join: func(rooms.Member) any { return Outfit{"cap"} }}
	type bag struct {
		Hat  string
		gold int
	}
	switch d.To {
	case "nan":
		to.Join = func(rooms.Member) any { return math.NaN() }
	case "hidden":
		to.Join = func(rooms.Member) any { return bag{"cap", 7} }
	case "hidden-settings":
		to.Configure = bag{"cap", 7}
	case "other":
		to.Join = func(rooms.Member) any { return Pass{7} }
	}
	if err := rooms.Transfer(r, to, slices.Collect(r.Members)...); err != nil {
		return rooms.Refuse(err.Error())
	}
	return nil
}

func (h *inn) TransferDone(_ rooms.Room, t rooms.TransferResult) {
	if t.Err != nil {
		h.Errors = append(h.Errors, t.Err.Error())
	}
}

func (h *inn) promote(_ rooms.Room, p Pass) (float64, error) { return 1 / float64(p.Level), nil }

func (h *inn) divide(_ rooms.Room, _ string, r Ratio) (float64, error) {
	return r.Kills / r.Deaths, nil
}

func (h *inn) ask(_ rooms.Room, _ rooms.Member, r Ratio) (float64, error) {
	return r.Kills / r.Deaths, nil
}

func (h *inn) write(r rooms.Room, _ rooms.Member, g Greeted) error {
	return rooms.Send(r, g.Text, Ratio{1, 1})
}

func (h *inn) written(_ rooms.Room, _ string, _ Ratio, _ float64, err error) {
	h.Errors = append(h.Errors, fmt.Sprint(err))
}

func innKind() rooms.Kind {
	return rooms.Kind{
		Name: "inn", New: func() rooms.Handler { return &inn{} }, Durability: rooms.Journal(), CreatedBy: rooms.Clients,
		Routes: []rooms.Route{
			rooms.OnConfigure((*inn).configure), rooms.OnAdmit(admitToInn, (*inn).join), rooms.OnInput((*inn).depart),
			rooms.OnCommand((*inn).promote), rooms.OnMessage((*inn).divide), rooms.OnRequest((*inn).ask), rooms.OnInput((*inn).write),
			rooms.OnReply((*inn).written),
		},
	}
}

func TestTypedJoinsSettingsAndCommands(t *testing.T) {
	rt, err := roomtest.Create(t, innKind(), Rules{5})
	if err != nil {
		t.Fatal(err)
	}
	ann := rt.Join("ann", Outfit{"fez"})
	rt.Join("bob", nil)
	rt.Crash()
	if h := roomtest.State[inn](rt); h.Rules.Rounds != 5 || !slices.Equal(h.Guests, []string{"fez  ", "  "}) {
		t.Errorf("the room has %+v", h)
	}
	if got := ann.Next().String(); got != `{"type":"Greeted","Text":"welcome"}` {
		t.Errorf("ann was told %s", got)
	}
	if _, err := rt.TryJoin("cyd", `{"Hat":1}`); fmt.Sprint(err) != "refused: join data: Outfit.Hat: got number, want a string" {
		t.Errorf("join with wrong data: %v", err)
	}
	if _, err := roomtest.Create(t, innKind(), `[]`); fmt.Sprint(err) != "refused: Rules: got array, want an object" {
		t.Errorf("wrong settings: %v", err)
	}
	if got, err := rt.Command(Pass{4}); string(got) != "0.25" || err != nil {
		t.Errorf("command: %s, %v", got, err)
	}
	if _, err := rt.Command(Rules{}); fmt.Sprint(err) != `refused: unknown command type "Rules": want Pass` {
		t.Errorf("unknown command: %v", err)
	}
}

func TestOnlyOneFunctionHandlesJoins(t *testing.T) {
	k := innKind()
	k.Routes = append(k.Routes, rooms.OnJoin(func(*inn, rooms.Room, rooms.Member, []byte) error { return nil }))
	if _, err := k.Checked(); err == nil || !strings.Contains(err.Error(), "more than one function") {
		t.Errorf("got %v", err)
	}
}

func TestValuesThatJSONCannotCarry(t *testing.T) {
	w := roomtest.NewWorld(t, innKind())
	ann := w.Join("inn/a", "ann", nil)
	_, request := ann.Request(Ratio{Kills: 1})
	_, command := ann.Room().Command(Pass{0})
	ann.Input(Depart{"nan"})
	for path, err := range map[string]error{"request": request, "command": command, "transfer": ann.Failed()} {
		if err == nil || !strings.Contains(err.Error(), "unsupported value") {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := w.TryJoin("inn/b", "mallory", nil); err == nil {
		t.Error("a lookup has succeeded without its reply")
	}
}

// Bob is disconnected, and his room has crashed since.
func TestTransferCarriesIdentities(t *testing.T) {
	w := roomtest.NewWorld(t, innKind())
	var players []*roomtest.Player
	for _, user := range []string{"ann", "bob"} {
		p, err := w.TryJoinAs("inn/a", roomtest.Identity{User: user, Guest: "g-" + user, Address: "a-" + user, Claims: `{"vip":1}`}, nil)
		if err != nil {
			t.Fatal(err)
		}
		players = append(players, p)
	}
	players[1].Drop()
	w.Room("inn/a").Checkpoint()
	w.Crash()
	players[0].Input(Depart{"b"})
	w.Crash()
	h := roomtest.State[inn](w.Room("inn/b"))
	want := []string{`cap {"vip":1}g-anna-ann {"vip":1}g-anna-ann`, `cap {"vip":1}g-boba-bob {"vip":1}g-boba-bob`}
	if !slices.Equal(h.Guests, want) || h.Rules.Rounds != 3 {
		t.Errorf("the target has %+v", h)
	}
}

func TestTransferOfLargeClaimsGoesOn(t *testing.T) {
	w := roomtest.NewWorld(t, innKind())
	var last *roomtest.Player
	for i := range 40 {
		var err error
		if last, err = w.TryJoinAs("inn/a", roomtest.Identity{User: fmt.Sprint(i), Claims: map[string]string{"x": strings.Repeat("x", 1900)}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if last.Input(Depart{"b"}); last.Room().ID() != "inn/b" {
		t.Errorf("the players are in %s: %v", last.Room().ID(), last.Failed())
	}
}

func TestLeaveDuringATransfer(t *testing.T) {
	w := roomtest.NewWorld(t, innKind())
	w.SetLatency(50 * time.Millisecond)
	ann := w.Join("inn/a", "ann", nil)
	ann.Input(Depart{"b"})
	ann.Leave()
	w.Advance(time.Second)
	if code, _ := ann.Ended(); code != "left" || w.Room("inn/b").Len() != 0 {
		t.Errorf("ann's membership has ended with %q", code)
	}
}

func TestWhoCreatesRooms(t *testing.T) {
	global, guild := innKind(), innKind()
	global.Name, global.Names = "bank", []string{"main"}
	guild.Name, guild.CreatedBy = "guild", rooms.Rooms
	w := roomtest.NewWorld(t, innKind(), global, guild)
	if len(w.Rooms("bank")) != 1 {
		t.Error("the global room does not exist at the start")
	}
	for _, room := range []string{"bank", "bank/mian", "guild/x"} {
		if _, err := w.TryJoin(room, "ann", nil); err == nil || !strings.HasPrefix(err.Error(), "no_room") {
			t.Errorf("join %s: %v", room, err)
		}
	}
	ann := w.Join("inn/a", "ann", nil)
	for _, to := range []string{"bank/main", "bank/mian", "guild/x"} {
		ann.Input(Greeted{to})
	}
	if got, want := roomtest.State[inn](ann.Room()).Errors, []string{"<nil>", rooms.ErrNoRoom.Error(), "<nil>"}; !slices.Equal(got, want) {
		t.Errorf("the outcomes are %q, want %q", got, want)
	}
	w.Join("guild/x", "ann", nil)
}

func TestTransferDoesNotLoseItsData(t *testing.T) {
	w := roomtest.NewWorld(t, innKind())
	ann := w.Join("inn/a", "ann", nil)
	for _, to := range []string{"hidden", "hidden-settings"} {
		if ann.Input(Depart{to}); !strings.Contains(fmt.Sprint(ann.Failed()), "bag.gold is unexported") {
			t.Errorf("%s: %v", to, ann.Failed())
		}
	}
	ann.Input(Depart{"other"})
	w.Advance(time.Second)
	if got := roomtest.State[inn](w.Room("inn/a")).Errors; ann.Room().ID() != "inn/a" ||
		!strings.Contains(fmt.Sprint(got), "Outfit has none of the fields Level") {
		t.Errorf("ann is in %s after %q", ann.Room().ID(), got)
	}
}

func TestTellsAreCheckedAsByAHost(t *testing.T) {
	type Loot struct{ Type string }
	for want, v := range map[string]any{"is reserved": Loot{}, "want a named struct": []byte{}} {
		k := innKind()
		k.Tells = []any{Greeted{}, v}
		if _, err := k.Checked(); !strings.Contains(fmt.Sprint(err), "element 1 of Tells") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
