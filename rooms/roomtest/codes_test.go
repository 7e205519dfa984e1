package roomtest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
	"github.com/limpet-games/limpet/wire"
)

// parlor sends a player to the parlor that her input names, or with "new" to a new one.
type parlor struct {
	rooms.Base
	err error `cbor:"-"`
}

func (p *parlor) move(r rooms.Room, m rooms.Member, name []byte) error {
	return rooms.Transfer(r, rooms.To{Kind: "parlor", Name: strings.TrimPrefix(string(name), "new")}, m)
}

func (p *parlor) TransferDone(_ rooms.Room, t rooms.TransferResult) { p.err = t.Err }

func parlors(t *testing.T) *roomtest.World {
	return roomtest.NewWorld(t, rooms.Kind{
		Name: "parlor", Codes: true, New: func() rooms.Handler { return new(parlor) }, Routes: []rooms.Route{rooms.OnInput((*parlor).move)},
	})
}

func codeOf(t *testing.T, p *roomtest.Player) string {
	t.Helper()
	name := strings.TrimPrefix(p.Room().ID(), "parlor/")
	if code, _ := rooms.ParseCode(name); code != name {
		t.Fatalf("the room is called %q", name)
	}
	return name
}

func TestRoomsWithCodes(t *testing.T) {
	w := parlors(t)
	ann, err := w.CreateAs("ann", "parlor", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	typed := strings.ToLower(strings.ReplaceAll(codeOf(t, ann), "-", " "))
	bob := w.Join("parlor/"+typed, "bob", nil)
	if bob.Room() != ann.Room() || ann.Room().Open() {
		t.Errorf("bob is in %s, and ann's room is open: %v", bob.Room().ID(), ann.Room().Open())
	}
	for _, wrong := range []string{"2222-2222", "222 222", "mine"} {
		if _, err := w.TryJoin("parlor/"+wrong, "cyd", nil); !errors.Is(err, wire.ErrWrongRoomCode) {
			t.Errorf("a join of %q: %v", wrong, err)
		}
	}
	if _, err := w.CreateAs("cyd", "parlor/2222-2222", nil, nil); err == nil {
		t.Error("cyd has chosen a code")
	}
	if _, err := w.CreateAs("cyd", "parlor", map[string]int{"seats": 3}, nil); err == nil {
		t.Error("the room has taken settings that it cannot read")
	}

	bob.Input([]byte("2222 2222"))
	if err := bob.Room().Handler().(*parlor).err; !errors.Is(err, rooms.ErrNoRoom) || len(w.Rooms("parlor")) != 1 {
		t.Errorf("a transfer to a wrong code: %v, with %d rooms", err, len(w.Rooms("parlor")))
	}
	if bob.Input([]byte("new")); codeOf(t, bob) == codeOf(t, ann) {
		t.Error("bob has not moved")
	}
	if bob.Input([]byte(typed)); bob.Room() != ann.Room() {
		t.Errorf("bob has come back to %s", bob.Room().ID())
	}
}

func TestTransferSkipsACodeThatIsTaken(t *testing.T) {
	move := func(w *roomtest.World) string {
		p := w.Room("parlor/hall").Join("ann", nil)
		p.Input([]byte("new"))
		return codeOf(t, p)
	}
	code, w := move(parlors(t)), parlors(t)
	if again := move(parlors(t)); again != code {
		t.Fatalf("one test gets %s, and the next %s", code, again)
	}
	w.Room("parlor/hall")
	if w.Room("parlor/" + code); move(w) == code {
		t.Error("ann is in a stranger's room")
	}
}
