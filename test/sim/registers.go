package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/limpet-games/limpet/rooms"
)

// padding is an answer so large that a few of them make a room archive its older idempotency keys.
var padding = mustJSON(strings.Repeat(" ", 24<<10))

// register is a journaled room that appends values to a log, and answers with the log's new length.
type register struct {
	log  []int
	view struct{ Length int } `cbor:"-"`
}

var registerRoutes = []rooms.Route{
	rooms.OnJoin((*register).Join),
	rooms.OnInput((*register).Input),
	rooms.OnRequest((*register).Request),
	rooms.OnCommand((*register).Command),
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
	if string(data) == "pad" {
		return padding, nil
	}
	value, err := strconv.Atoi(string(data))
	if err != nil {
		return json.Marshal(g.log)
	}
	g.log = append(g.log, value)
	return json.Marshal(len(g.log))
}

func (*register) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*register) Input(rooms.Room, rooms.Member, []byte) error { return nil }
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
		Name: "register", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes,
		Durability: rooms.Journal(), Grace: longGrace, EmptyAfter: w.emptyAfter,
	}}
}

func (w *registers) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i, players := range []int{2, 0, 0} {
		h, r := &registerHistory{s: w.s, room: fmt.Sprint("register/r", i), pads: r.oneIn(6)}, r.fork()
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
	pads bool // some commands are followed by others with large answers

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
			var answered []keyedCommand
			for r.pause(ctx, 0, pick(r, []time.Duration{200 * time.Millisecond, time.Second, 3 * time.Second})) {
				switch {
				case r.oneIn(3):
					h.read(r)
				case r.oneIn(8) && len(answered) > 0:
					h.repeat(r, pick(r, answered))
				default:
					if c, ok := h.command(r); ok {
						answered = append(answered, c)
					}
				}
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

// promptly is the longest that a call may take while there is no fault.
const promptly = 400 * time.Millisecond

// call sends one request, which must succeed promptly unless there is a fault.
func (h *registerHistory) call(r random, method, path, key, body string) response {
	began := time.Now()
	res := h.s.call(r, method, path, key, body)
	if took := time.Since(began); h.s.delayFaults.noneSince(began) && (!res.ok() || took > promptly) {
		h.s.failf(h.room, "without a fault, %s %s was answered after %v: %s", method, body, took, res)
	}
	return res
}

func (h *registerHistory) read(r random) {
	var room struct {
		Name   string
		Labels map[string]string
		State  struct{ Length *int }
	}
	began := h.s.now()
	res := h.call(r, http.MethodGet, roomPath(h.room), "", "")
	if res.ok() && json.Unmarshal([]byte(res.body), &room) == nil && room.State.Length != nil && room.Labels["name"] == room.Name {
		h.record(began, read, *room.State.Length)
	} else if !res.notDone() && !res.unknown() {
		h.s.failf(h.room, "a read was answered %s", res)
	}
}

// keyedCommand is a command with an idempotency key, and its answer.
type keyedCommand struct {
	key, body string
	answer    response
}

// command appends a value, and reports whether the command had a key and was answered.
func (h *registerHistory) command(r random) (keyedCommand, bool) {
	began, value := h.s.now(), h.nextValue()
	c := keyedCommand{body: fmt.Sprint(value)}
	if !r.oneIn(3) {
		c.key = "key-" + c.body
	}
	if h.pads && r.oneIn(4) {
		defer h.pad(r, value)()
	}
	c.answer = h.call(r, http.MethodPost, commandPath(h.room), c.key, c.body)
	switch {
	case c.answer.notDone():
		return c, false // verify fails if the value is in the log
	case c.key != "" && c.answer.unknown():
		time.Sleep(r.between(0, 2*time.Second))
		c.answer = h.s.retry(r, http.MethodPost, commandPath(h.room), c.key, c.body)
	}
	length := unknownLength
	if !c.answer.unknown() && (!c.answer.ok() || json.Unmarshal([]byte(c.answer.body), &length) != nil) {
		h.s.failf(h.room, "command %d was answered %s", value, c.answer)
	}
	h.record(began, value, length)
	return c, c.key != "" && c.answer.ok()
}

// repeat sends a command again, which must get its first answer.
func (h *registerHistory) repeat(r random, c keyedCommand) {
	if again := h.s.retry(r, http.MethodPost, commandPath(h.room), c.key, c.body); again != c.answer {
		h.s.failf(h.room, "command %s was answered %s, and with the same key %s", c.body, c.answer, again)
	}
}

// pad sends commands with large answers right behind the command with a value.
func (h *registerHistory) pad(r random, value int) (wait func()) {
	var wg sync.WaitGroup
	for i := range 4 {
		r := r.fork()
		wg.Go(func() {
			time.Sleep(10 * time.Millisecond)
			h.s.call(r, http.MethodPost, commandPath(h.room), fmt.Sprint("pad-", value, "-", i), "pad")
		})
	}
	return wg.Wait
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
