package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// A ruling is a way to handle a petition, and what its sender must learn.
type ruling struct {
	how                      string
	input, request, referral wire.Code // a join and settings are refused if an input is
	command                  int
}

var rulings = []ruling{
	{"grant", wire.CodeNone, wire.CodeNone, wire.CodeNone, http.StatusOK},
	{"refuse", wire.CodeRefused, wire.CodeRefused, wire.CodeRefused, http.StatusUnprocessableEntity},
	{"fail", wire.CodeRefused, wire.CodeRefused, wire.CodeRefused, http.StatusUnprocessableEntity},
	{"unencodable", wire.CodeNone, wire.CodeAnswerLost, wire.CodeNone, http.StatusInternalServerError},
	{"oversized", wire.CodeNone, wire.CodeTooBig, wire.CodeNone, http.StatusRequestEntityTooLarge},
	{"malformed", wire.CodeBadRequest, wire.CodeBadRequest, wire.CodeBadRequest, http.StatusUnprocessableEntity},
}

// payload returns a petition in JSON. A malformed one fits no route, so no handler may see it.
func (v ruling) payload(id string) []byte {
	if v.how == "malformed" {
		return fmt.Appendf(nil, `{"type":"petition","ID":%q,"How":1}`, id)
	}
	return mustEncode(petition{id, v.how})
}

// rejections checks that faults do not change the outcome of a call that a room rejects: the sender gets the documented
// code, and no error text that is not meant for it, and the handler has run exactly once.
type rejections struct {
	s    *simulation
	kind rooms.Kind
	tab  *tab

	handled map[string]map[string]int // how often each room must have handled each petition

	mu     sync.Mutex
	inputs map[wire.Input]ruling
}

const frontClerk, backClerk = "clerk/front", "clerk/back"

func newRejections(s *simulation, r random) workload {
	return &rejections{
		s: s, kind: clerkKind(pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()})),
		handled: map[string]map[string]int{frontClerk: {}, backClerk: {}}, inputs: map[wire.Input]ruling{},
	}
}

func (w *rejections) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *rejections) run(ctx context.Context, r random) {
	if !w.s.create(r, frontClerk) || !w.s.create(r, backClerk) {
		return
	}
	var err error
	if w.tab, err = w.s.newPlayer("petitioner").open(frontClerk, nil, nil, w.onEvent); err != nil {
		w.s.failf("petitioner", "cannot join: %v", err)
		return
	}
	defer w.tab.Close()
	stranger := w.s.newPlayer("outsider")
	for n := 0; r.pause(ctx, 0, time.Second); n++ {
		id, v := fmt.Sprint("petition-", n), pick(r, rulings)
		pick(r, []func(){
			func() { w.input(id, v) },
			func() { w.request(id, v) },
			func() { w.refer(id, v) },
			func() { w.command(r, id, v) },
			func() { w.configure(r, id, v) },
			func() { w.join(stranger, id, v) },
		})()
	}
	w.request("last", rulings[0]) // follows all inputs
	for room, want := range w.handled {
		var got map[string]int
		if !w.s.query(r, room, string(mustEncode(audit{})), &got) {
			return
		}
		for id, n := range want {
			if got[id] != n {
				w.s.failf(room, "has handled %s %d times, want %d", id, got[id], n)
			}
		}
	}
}

func (w *rejections) expectHandled(room, id string, v ruling) {
	if w.handled[room] == nil {
		w.handled[room] = map[string]int{}
	}
	w.handled[room][id] = 1
	if v.how == "malformed" {
		w.handled[room][id] = 0
	}
}

// check compares the code or status of an outcome, and checks its text.
func (w *rejections) check(what string, v ruling, got, want any, text string) {
	hasReason := strings.Contains(text, publicReason)
	if got != want || hasReason != (v.how == "refuse") || strings.Contains(text, secretReason) {
		w.s.failf(frontClerk, "%s (%s) has the outcome %v %.200q, want %v", what, v.how, got, text, want)
	}
	w.s.count("petitions", 1)
}

func (w *rejections) checkError(what string, v ruling, err error, want wire.Code) {
	if e, ok := errors.AsType[*wire.Error](err); ok {
		w.check(what, v, e.Code, want, e.Text)
	} else if err != nil {
		w.s.failf(frontClerk, "%s has no outcome: %v", what, err)
	} else {
		w.check(what, v, wire.CodeNone, want, "")
	}
}

func (w *rejections) input(id string, v ruling) {
	next := w.tab.room.Status().Sent + 1
	w.mu.Lock()
	w.inputs[next] = v
	w.mu.Unlock()
	if n, err := w.tab.room.Send(v.payload(id)); n != next {
		w.s.failf("petitioner", "input %d was sent as %d: %v", next, n, err)
	}
	w.expectHandled(frontClerk, id, v)
}

// onEvent checks the reports of rejected inputs. A reconnect may lose one.
func (w *rejections) onEvent(_ *client.Room, e client.Event) {
	if e, ok := e.(*client.Failed); ok {
		w.mu.Lock()
		defer w.mu.Unlock()
		v := w.inputs[e.N]
		w.check(fmt.Sprint("input ", e.N), v, e.Code, v.input, e.Text)
		w.s.count("rejected inputs", 1)
	}
}

func (w *rejections) request(id string, v ruling) {
	_, err := w.tab.ask(v.payload(id))
	w.checkError("request "+id, v, err, v.request)
	w.expectHandled(frontClerk, id, v)
}

func (w *rejections) refer(id string, v ruling) {
	nested := strings.Replace(string(v.payload(id)), `"type":"petition",`, "", 1) // only the outermost value names its type
	_, err := w.tab.ask(fmt.Appendf(nil, `{"type":"referral","To":%q,"Petition":%s}`, backClerk, nested))
	w.checkError("referral "+id, v, err, v.referral)
	w.expectHandled(backClerk, id, v)
}

// command sends a command twice with one key, and then another with the same key.
func (w *rejections) command(r random, id string, v ruling) {
	for range 2 {
		res := w.s.retry(r, http.MethodPost, commandPath(frontClerk), id, string(v.payload(id)))
		w.check("command "+id, v, res.status, v.command, res.body)
	}
	res := w.s.retry(r, http.MethodPost, commandPath(frontClerk), id, string(mustEncode(petition{id, "other"})))
	w.check("the reused key "+id, ruling{}, res.status, http.StatusBadRequest, res.body)
	w.expectHandled(frontClerk, id, v)
}

// configure creates a room with the petition as its settings.
func (w *rejections) configure(r random, id string, v ruling) {
	res := w.s.retry(r, http.MethodPost, "/api/v1/rooms", id, fmt.Sprintf(`{"kind":"clerk","name":%q,"settings":%s}`, id, v.payload(id)))
	if v.input != wire.CodeNone {
		w.check("settings "+id, v, res.status, http.StatusUnprocessableEntity, res.body)
		return
	}
	w.check("settings "+id, v, res.ok(), true, res.body)
	w.expectHandled("clerk/"+id, id, v)
}

// join tries a join that must be refused. It may be handled more than once, as a refusal is not stored.
func (w *rejections) join(p *player, id string, v ruling) {
	if v.input == wire.CodeNone {
		return
	}
	t, err := p.open(frontClerk, v.payload(id), nil, nil)
	if err == nil {
		t.Close()
	}
	w.checkError("join "+id, v, err, wire.CodeRefused)
}
