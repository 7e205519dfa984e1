package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

const census = "census/main"

// deletions deletes users while their rooms send messages. A deletion that was accepted must finish without another
// request: the user's room and its copies are gone, the game has taken part, and no message was lost.
type deletions struct {
	s          *simulation
	durability rooms.Durability
	refuses    atomic.Bool // the census does
}

func newDeletions(s *simulation, r random) workload {
	return &deletions{s: s, durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()})}
}

// estate is the handler of users' lockers, and of the census.
type estate struct {
	rooms.Base
	w     *deletions `cbor:"-"`
	state struct {
		Secret    string
		Users     map[string]bool // in the census
		Inherited int             // by the census, from deleted lockers
	}
}

func (e *estate) State() any { return &e.state }

func (e *estate) bequeath(r rooms.Room, _ rooms.UserDeleted) (any, error) {
	if e.state.Secret == "" {
		return nil, nil
	}
	e.state.Secret = ""
	return nil, rooms.Send(r, census, Parcel{})
}

func (e *estate) inherit(rooms.Room, string, Parcel) (any, error) {
	e.state.Inherited++
	return nil, nil
}

// EnterCensus adds a user to the census.
type EnterCensus struct{ User string }

func (e *estate) enrol(_ rooms.Room, u EnterCensus) (any, error) {
	e.state.Users[u.User] = true
	return true, nil
}

func (e *estate) strike(_ rooms.Room, u rooms.UserDeleted) (any, error) {
	if e.w.refuses.Load() {
		return nil, rooms.Refuse("not now")
	}
	delete(e.state.Users, u.User)
	return nil, nil
}

func (e *estate) audit(rooms.Room, Audit) (any, error) { return e.state, nil }

func (w *deletions) kinds(*process) []rooms.Kind {
	newEstate := func() rooms.Handler {
		e := &estate{w: w}
		e.state.Secret, e.state.Users = "new", map[string]bool{}
		return e
	}
	return []rooms.Kind{
		{Name: "locker", New: newEstate, PerUser: true, Durability: w.durability, EmptyAfter: time.Second,
			Routes: []rooms.Route{rooms.OnCommand((*estate).bequeath), rooms.OnCommand((*estate).audit)}},
		{Name: "census", Names: []string{"main"}, New: newEstate, Durability: w.durability, EmptyAfter: time.Second, Routes: []rooms.Route{
			rooms.OnCommand((*estate).enrol), rooms.OnCommand((*estate).strike), rooms.OnCommand((*estate).audit), rooms.OnMessage((*estate).inherit),
		}},
	}
}

func (w *deletions) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	var mu sync.Mutex
	var deleted []string
	all := 0
	for ; r.pause(ctx, 2*time.Second, 15*time.Second); all++ {
		user, began := fmt.Sprint("leaver", all), time.Now()
		if !w.s.createBy(r, "locker/"+user, 1) {
			break
		}
		w.s.retry(r, http.MethodPost, commandPath(census), "", fmt.Sprintf(`{"type":"EnterCensus","User":%q}`, user))
		if r.oneIn(2) { // which keeps a copy
			w.s.data(r, "import", api.ImportOrder{Room: "locker/" + user, Field: "Secret", Force: true, State: []byte(`"edited"`)}, new(api.Imported))
		}
		if res := w.s.retry(r, http.MethodDelete, "/api/v1/users/"+user, "", ""); !res.ok() ||
			strings.Contains(res.body, "waiting") && w.s.delayFaults.noneSince(began) {
			w.s.failf(user, "the deletion was answered %s", res)
		}
		wg.Go(func() { // only the host that has accepted a deletion notices that a rollback has lost it
			w.s.awaitRollbacks()
			mu.Lock()
			defer mu.Unlock()
			if w.s.rollbacks.noneSince(began) || w.s.nodeFaults.noneSince(began) {
				deleted = append(deleted, user)
			}
		})
	}
	wg.Wait()
	w.s.awaitCalm()
	time.Sleep(2 * time.Minute)
	var e estate
	if w.s.query(r, census, `{"type":"Audit"}`, &e.state) && (e.state.Inherited < len(deleted) || e.state.Inherited > all) {
		w.s.failf(census, "has inherited from %d lockers, want %d to %d", e.state.Inherited, len(deleted), all)
	}
	for _, user := range deleted {
		back := mustJSON(api.BringBackOrder{Room: "locker/" + user, AsOf: api.UnknownAge}) // as from an old export
		if res := w.s.retry(r, http.MethodPost, "/v1/data/bring-back", "", string(back)); res.status != http.StatusBadRequest {
			w.s.failf(user, "a restore of the deleted user was answered %s", res)
		}
		var page api.ScanPage
		res := w.s.retry(r, http.MethodPost, "/v1/data/scan", "", string(mustJSON(api.ScanOrder{Mentions: user})))
		if json.Unmarshal([]byte(res.body), &page) != nil || !res.ok() || e.state.Users[user] {
			w.s.failf(user, "is in the census %v, or the scan was answered %s", e.state.Users, res)
		}
		for _, found := range page.Rooms {
			if kindOf(found.Room) == "locker" || found.Room == census {
				w.s.failf(user, "is still in %s", found.Room)
			}
		}
		w.s.count("deletions", 1)
	}
}
