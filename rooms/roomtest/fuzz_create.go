package roomtest

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// createData is the data of the step create.
type createData struct {
	Settings json.RawMessage `json:"settings,omitempty"`
	Data     json.RawMessage `json:"data,omitempty"` // of the creator's join
}

// enterStep returns a step by which a user gets into a room. Where players create rooms with settings, they also do that,
// and join each other's rooms by name.
func (x *explorer) enterStep(user string) step { return x.enterStepAt(user, x.entrance()) }

// enterStepAt is like enterStep, for one entry of Game.Join.
func (x *explorer) enterStepAt(user, room string) step {
	kind := x.w.kinds[kindOf(room)]
	to, creates := route.First(kind.Routes, route.Create)
	if !creates || room != kind.Name || x.rng.IntN(4) == 0 {
		return x.joinStep(user, "join", room)
	}
	if others := x.w.Rooms(kind.Name); len(others) > 0 && x.rng.IntN(3) > 0 {
		return x.joinStep(user, "join", x.nameOf(pick(x.rng, others)))
	}
	settings := step{data: "{}"} // the game's defaults
	if in, _ := to.Types(); !to.Raw() && x.rng.IntN(4) > 0 {
		x.invent(&settings, x.newValue(in), nil, false)
	}
	data := `{"settings":` + settings.data
	if join := x.joinStep(user, "join", room); json.Valid([]byte(join.data)) {
		data += `,"data":` + join.data
	}
	return step{user: user, action: "create", room: room, data: data + "}"}
}

func (r *run) create(s step) {
	var in createData
	if err := json.Unmarshal([]byte(s.data), &in); err != nil {
		r.Fatalf(`the step create takes {"settings":SETTINGS,"data":DATA}: %v`, err)
	}
	if r.member(s) != nil {
		return
	}
	id := routeID{kind: kindOf(s.room), role: route.Create}
	p, err := r.w.CreateAs(s.user, s.room, []byte(in.Settings), []byte(in.Data))
	if err != nil {
		r.noteReach(id, wire.CodeOf(err))
		r.script[len(r.script)-1].futile = true
		return
	}
	r.noteReach(id, nil)
	r.players[userInRoom{s.user, s.room}] = p
}
