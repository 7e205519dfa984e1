package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/limpet-games/limpet/rooms"
)

// register is a journaled room that appends values to a log, and answers with the log's new length.
type register struct {
	log  []int
	view struct{ Length int }
}

func (g *register) State() any { return &g.log }

func (g *register) Start(r rooms.Room, why rooms.Start) {
	if why.Why == rooms.Created {
		r.SetLabels(map[string]string{"name": r.Name()})
	}
}

func (g *register) Shared() rooms.View {
	g.view.Length = len(g.log)
	return &g.view
}

func (g *register) Request(r rooms.Room, _ rooms.Member, data []byte) ([]byte, error) {
	return g.Command(r, data)
}

func (g *register) Command(_ rooms.Room, data []byte) ([]byte, error) {
	if string(data) == "nothing" {
		return nil, nil
	}
	value, err := strconv.Atoi(string(data))
	if err != nil {
		return json.Marshal(g.log)
	}
	g.log = append(g.log, value)
	return json.Marshal(len(g.log))
}

func (*register) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*register) Input(rooms.Room, rooms.Member, []byte)       {}
func (*register) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// registers checks that players' requests, backend commands and backend reads on journaled rooms are linearizable. One
// room has players; the others have none, and are unloaded between commands.
type registers struct {
	s          *simulation
	emptyAfter time.Duration
}

func newRegisters(s *simulation, r random) workload {
	return &registers{s, pick(r, []time.Duration{50 * time.Millisecond, 500 * time.Millisecond})}
}

func (w *registers) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{
		Name: "register", New: func() rooms.Handler { return &register{} },
		Durability: rooms.Journal(), Grace: longGrace, EmptyAfter: w.emptyAfter,
	}}
}

func (w *registers) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i, players := range []int{2, 0, 0} {
		h, r := &registerHistory{s: w.s, room: fmt.Sprint("register/r", i)}, r.fork()
		wg.Go(func() { h.run(ctx, r, players) })
	}
	wg.Wait()
}

// Values of an operation that are not numbers of the log.
const (
	read          = 0  // as input
	unknownLength = -1 // as output
)

// registerHistory holds the operations on one room.
type registerHistory struct {
	s    *simulation
	room string

	mu         sync.Mutex
	lastValue  int
	operations []porcupine.Operation // input: a value or read; output: the length
}

func (h *registerHistory) run(ctx context.Context, r random, players int) {
	if !h.s.create(r, h.room) {
		return
	}
	var wg sync.WaitGroup
	for i := range players {
		r := r.fork()
		wg.Go(func() { h.request(ctx, r, fmt.Sprint("requester-", i)) })
	}
	for range 2 {
		r := r.fork()
		wg.Go(func() {
			for r.pause(ctx, 0, 3*time.Second) {
				h.callBackend(r)
			}
		})
	}
	wg.Wait()
	var log []int
	if h.s.query(r, h.room, "log", &log) {
		h.verify(log)
	}
}

func (h *registerHistory) nextValue() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastValue++
	return h.lastValue
}

func (h *registerHistory) record(began time.Duration, value, length int) {
	op := porcupine.Operation{Input: value, Output: length, Call: int64(began), Return: int64(h.s.now())}
	if length == unknownLength {
		op.Return = math.MaxInt64
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations = append(h.operations, op)
}

func (h *registerHistory) request(ctx context.Context, r random, name string) {
	t, err := h.s.newPlayer(name).open(h.room, nil, nil, nil)
	if err != nil {
		h.s.failf(h.room, "%s can't join: %v", name, err)
		return
	}
	defer t.Close()
	for r.pause(ctx, 0, 2*time.Second) {
		began, value := h.s.now(), h.nextValue()
		waiting, cancel := context.WithTimeout(context.Background(), retryFor)
		answer, err := t.room.Request(waiting, mustJSON(value))
		cancel()
		h.s.notef("%s requests %d of %s at %.3f: %s %v", name, value, h.room, began.Seconds(), answer, err)
		var length int
		if err != nil || json.Unmarshal(answer, &length) != nil {
			h.s.failf(h.room, "request %d of %s was answered %q, %v", value, name, answer, err)
			return
		}
		h.record(began, value, length)
	}
}

func (h *registerHistory) callBackend(r random) {
	began := h.s.now()
	if r.oneIn(3) {
		var room struct {
			Name   string
			Labels map[string]string
			State  struct{ Length *int }
		}
		res := h.s.call(r, http.MethodGet, roomPath(h.room), "", "")
		if res.ok() && json.Unmarshal([]byte(res.body), &room) == nil && room.State.Length != nil && room.Labels["name"] == room.Name {
			h.record(began, read, *room.State.Length)
		} else if !res.notDone() && !res.unknown() {
			h.s.failf(h.room, "a read was answered %s", res)
		}
		return
	}
	value, key := h.nextValue(), ""
	if !r.oneIn(3) {
		key = fmt.Sprint("key-", value)
	}
	res := h.s.call(r, http.MethodPost, commandPath(h.room), key, fmt.Sprint(value))
	if res.notDone() {
		return // verify fails if the value is in the log
	}
	if key != "" && (res.unknown() || r.oneIn(5)) {
		first := res
		time.Sleep(r.between(0, 2*time.Second))
		if r.oneIn(60) {
			h.flood(r, key)
		}
		if res = h.s.retry(r, http.MethodPost, commandPath(h.room), key, fmt.Sprint(value)); first.ok() && res != first {
			h.s.failf(h.room, "command %d was answered %s, and with the same key %s", value, first, res)
		}
	}
	length := unknownLength
	if !res.unknown() && (!res.ok() || json.Unmarshal([]byte(res.body), &length) != nil) {
		h.s.failf(h.room, "command %d was answered %s", value, res)
	}
	h.record(began, value, length)
}

// flood sends many commands with keys, none of which may displace an earlier key.
func (h *registerHistory) flood(r random, key string) {
	for i := range 300 {
		if !h.s.call(r, http.MethodPost, commandPath(h.room), fmt.Sprint(key, "-", i), "nothing").ok() {
			return
		}
	}
}

// verify checks the history against the room's final log. The log also settles the operations whose outcome is unknown,
// which keeps porcupine's search short.
func (h *registerHistory) verify(log []int) {
	var operations []porcupine.Operation
	done := map[int]bool{}
	for _, op := range h.operations {
		value := op.Input.(int)
		place := slices.Index(log, value) + 1
		switch {
		case op.Output == unknownLength && place == 0:
			continue
		case op.Output == unknownLength:
			op.Output = place
		case value != read && op.Output != place:
			h.s.failf(h.room, "value %d was confirmed as entry %d at %.3f, but is entry %d in the end (0: lost)",
				value, op.Output, time.Duration(op.Return).Seconds(), place)
		}
		operations, done[value] = append(operations, op), true
	}
	for i, value := range log {
		if slices.Index(log, value) != i {
			h.s.failf(h.room, "value %d was applied twice", value)
		} else if !done[value] {
			h.s.failf(h.room, "value %d was applied although it was answered 503", value)
		}
	}
	if result, info := porcupine.CheckOperationsVerbose(registerModel, operations, 0); result != porcupine.Ok {
		longest := slices.MaxFunc(append(info.PartialLinearizations()[0], nil), func(a, b []int) int { return len(a) - len(b) })
		h.s.failf(h.room, "not linearizable: only %d of %d operations can be ordered%s",
			len(longest), len(operations), firstLeftOut(operations, longest))
	}
	h.s.count("register operations", len(operations))
}

// registerModel is the sequential specification. Its state is the length of the log.
var registerModel = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, output any) (bool, any) {
		length := state.(int)
		if input != read {
			length++
		}
		return output == length, length
	},
}

// firstLeftOut describes the earliest operation that a partial linearization lacks.
func firstLeftOut(operations []porcupine.Operation, ordered []int) string {
	for i, op := range operations {
		if !slices.Contains(ordered, i) {
			return fmt.Sprintf("; the next is value %d (0: a read) with length %d, from %.3f to %.3f",
				op.Input, op.Output, time.Duration(op.Call).Seconds(), time.Duration(op.Return).Seconds())
		}
	}
	return ""
}
