package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// This file has the game of TestScriptedChanges. All of its data has the type Crate, which differs between builds.

// docket is the part of a crate that every build reads.
type docket struct {
	ID    string
	Worth int // as its author has counted it
}

// packCrate returns a crate in which every field is worth 1.
func packCrate[Crate any](id string) (c Crate) {
	v := reflect.ValueOf(&c).Elem()
	v.Field(0).Set(reflect.ValueOf(docket{id, worthOf(v, true)}))
	return c
}

// worthOf adds up the fields of a crate. If fill is set, it first sets each to 1.
func worthOf(v reflect.Value, fill bool) (sum int) {
	switch v.Kind() {
	case reflect.Int:
		if fill {
			v.SetInt(1)
		}
		return int(v.Int())
	case reflect.String:
		if fill {
			v.SetString("1")
		}
		return v.Len()
	case reflect.Slice:
		if fill {
			v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		}
		for i := range v.Len() {
			sum += worthOf(v.Index(i), fill)
		}
	case reflect.Struct:
		for f, field := range v.Fields() {
			if f.Type != reflect.TypeFor[docket]() {
				sum += worthOf(field, fill)
			}
		}
	}
	return sum
}

// fate is what has become of a crate. Of two reports, the higher counts.
type fate int

const (
	crateMissing fate = iota
	crateRefused      // with an error to its sender
	crateKept         // where the operator is told of it
	crateWhole
	crateCut // game code has got a part of it
)

func (f fate) String() string { return [...]string{"missing", "refused", "kept", "whole", "cut"}[f] }

// customs records the fates of all crates, outside the rooms.
type customs struct {
	released chan struct{} // closed when tasks may finish

	mu    sync.Mutex
	fates map[string]fate
}

func (c *customs) note(id string, f fate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fates[id] = max(c.fates[id], f)
}

func (c *customs) fateOf(id string) fate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fates[id]
}

// inspect notes a crate that game code has received.
func (c *customs) inspect(crate any) error {
	v := reflect.ValueOf(crate)
	if d := v.Field(0).Interface().(docket); worthOf(v, false) == d.Worth {
		c.note(d.ID, crateWhole)
	} else {
		c.note(d.ID, crateCut)
	}
	return nil
}

// sent notes the error that a crate's sender has got, if any.
func (c *customs) sent(id string, err error) {
	if err != nil {
		c.note(id, crateRefused)
	}
}

// Errand tells a room what to do. It is the same in all builds.
type Errand struct{ Verb, ID, To string }

type dockState[Crate any] struct {
	Crate    *Crate
	Moving   string // the ID of the crate in a transfer
	Deferred rooms.ResponseID
}

// dock is the game's handler.
type dock[Crate any] struct {
	rooms.Base
	customs *customs `cbor:"-"`
	state   dockState[Crate]
}

// dockOf is a dock, with or without the methods that convert its state.
type dockOf[Crate any] interface {
	rooms.Handler
	run(rooms.Room, Errand) (Crate, error)
	receive(rooms.Room, string, Crate) (any, error)
}

func (d *dock[Crate]) State() any { return &d.state }

func (d *dock[Crate]) run(r rooms.Room, e Errand) (Crate, error) {
	crate := packCrate[Crate](e.ID)
	kind, name, _ := strings.Cut(e.To, "/")
	to := rooms.To{Kind: kind, Name: name, Join: func(rooms.Member) any { return crate }}
	var err error
	switch e.Verb {
	case "store":
		d.state.Crate = &crate
	case "audit":
		if d.state.Crate != nil {
			err = d.customs.inspect(*d.state.Crate)
		}
	case "send":
		err = rooms.Send(r, e.To, crate)
	case "ask":
		err = rooms.Send(r, e.To, Errand{ID: e.ID})
	case "refuse":
		err = rooms.Respond(r, d.state.Deferred, nil, rooms.Refuse("expired"))
	case "task":
		err = rooms.RunTask(r, "ship", mustJSON(crate))
	case "found":
		to.Join, to.Configure = nil, crate
		fallthrough
	case "transfer":
		d.state.Moving = e.ID
		for m := range r.Members {
			err = rooms.Transfer(r, to, m)
		}
	case "lead":
		for m := range r.Members {
			_, err = oldlead.Start(r, to, m)
		}
	}
	return crate, err
}

func idOf(crate any) string { return reflect.ValueOf(crate).Field(0).Interface().(docket).ID }

// isOffer reports whether a crate is to wait with its receiver, and then to return to its sender.
func isOffer(crate any) bool { return strings.Contains(idOf(crate), "refund") }

func (d *dock[Crate]) receive(r rooms.Room, _ string, c Crate) (any, error) {
	if isOffer(c) {
		d.state.Deferred = rooms.Defer(r)
		return nil, nil
	}
	return nil, d.customs.inspect(c)
}

func (d *dock[Crate]) TransferDone(_ rooms.Room, t rooms.TransferResult) {
	d.customs.sent(d.state.Moving, t.Err)
}

// Done decodes the task's payload itself, as games do.
func (d *dock[Crate]) Done(_ rooms.Room, t rooms.Task, _ []byte, _ *rooms.TaskError) {
	var c Crate
	_ = json.Unmarshal(t.Payload, &c) // the inspection finds what is missing
	_ = d.customs.inspect(c)
}

// upgradingDock reads the previous state version as one with an Old crate.
type upgradingDock[Crate, Old any] struct{ dock[Crate] }

func (d *upgradingDock[Crate, Old]) Upgrade(_ uint32, decode func(any) error) error {
	var old dockState[Old]
	err := decode(&old)
	d.state = reshape[dockState[Crate]](old)
	return err
}

// convertingDock also writes that version.
type convertingDock[Crate, Old any] struct{ upgradingDock[Crate, Old] }

func (d *convertingDock[Crate, Old]) Downgrade(uint32) (any, error) {
	return reshape[dockState[Old]](d.state), nil
}

// dockBuild is one build of a kind, with its clients and its HTTP route.
type dockBuild struct {
	kind  rooms.Kind
	pack  func(id string) any
	serve func(*http.Request, Errand) error
}

func newDockBuild[Crate any](c *customs) dockBuild {
	type H = dockOf[Crate]
	// admit runs the errand that is the user's name, if it is one.
	admit := func(ctx context.Context, a rooms.Applicant) (admitted Crate, err error) {
		var e Errand
		switch _, _ = fmt.Sscan(a.User, &e.Verb, &e.ID, &e.To); e.Verb {
		case "look":
			err = a.Lookup(ctx, e.To, packCrate[Crate](e.ID), nil)
		case "peek":
			err = a.Lookup(ctx, e.To, Errand{ID: e.ID}, &admitted)
		}
		return admitted, err
	}
	routes := []rooms.Route{
		rooms.OnCommand(H.run),
		rooms.OnMessage(H.receive),
		rooms.OnMessage(func(h H, r rooms.Room, _ string, e Errand) (Crate, error) { return h.run(r, e) }),
		rooms.OnCommand(func(_ H, _ rooms.Room, x Crate) (any, error) { return nil, c.inspect(x) }),
		rooms.OnInput(func(_ H, _ rooms.Room, _ rooms.Member, x Crate) error { return c.inspect(x) }),
		rooms.OnRequest(func(_ H, _ rooms.Room, _ rooms.Member, x Crate) (any, error) { return nil, c.inspect(x) }),
		rooms.OnConfigure(func(_ H, _ rooms.Room, x Crate) error { return c.inspect(x) }),
		rooms.OnCreate(func(_ H, _ rooms.Room, x Crate) error { return c.inspect(x) }),
		rooms.OnAdmit(admit, func(_ H, _ rooms.Room, _ rooms.Member, data, admitted Crate) error {
			_ = c.inspect(admitted)
			return c.inspect(data)
		}),
		rooms.OnReply(func(_ H, _ rooms.Room, _ string, sent Crate, _ any, err error) {
			if c.sent(idOf(sent), err); isOffer(sent) {
				_ = c.inspect(sent)
			}
		}),
		rooms.OnReply(func(_ H, _ rooms.Room, _ string, sent Errand, reply Crate, err error) {
			c.sent(sent.ID, err)
			_ = c.inspect(reply)
		}),
	}
	ship := func(ctx context.Context, _ rooms.Task) ([]byte, error) {
		select {
		case <-c.released:
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return dockBuild{
		kind: rooms.Kind{
			New: func() rooms.Handler { return &dock[Crate]{customs: c} }, Routes: routes, Tasks: map[string]rooms.TaskFunc{"ship": ship},
			CreatedBy: rooms.Clients | rooms.Rooms, Grace: 2 * time.Second,
		},
		pack: func(id string) any { return packCrate[Crate](id) },
		serve: func(r *http.Request, e Errand) (err error) {
			var response Crate
			switch e.Verb {
			case "call":
				err = host.Call(r, e.To, packCrate[Crate](e.ID), nil)
			case "look":
				err = host.Lookup(r, e.To, packCrate[Crate](e.ID), nil)
			case "fetch":
				err = host.Call(r, e.To, Errand{ID: e.ID}, &response)
			case "peek":
				err = host.Lookup(r, e.To, Errand{ID: e.ID}, &response)
			}
			if err != nil {
				return err
			}
			return c.inspect(response)
		},
	}
}

// docks serves one kind for each change. Processes of build 0 have the kinds from before the changes.
type docks struct {
	workload
	builds map[string][2]dockBuild // by kind
	names  []string
}

func (w *docks) kinds(p *process) (all []rooms.Kind) {
	for _, name := range w.names {
		k := w.builds[name][p.build].kind
		if k.CreatedBy&rooms.Rooms != 0 && !k.PerUser && len(k.Names) == 0 {
			k.Routes = slices.Clone(k.Routes)
			k.Routes[1], k.Routes[2] = rooms.Creating(k.Routes[1]), rooms.Creating(k.Routes[2]) // those for messages
		}
		all = append(all, k)
	}
	return all
}

// serveHTTP runs an errand, if the process has the build that the request asks for.
func (w *docks) serveHTTP(p *process, out http.ResponseWriter, r *http.Request) {
	e := Errand{r.FormValue("verb"), r.FormValue("id"), r.FormValue("to")}
	kind, _, _ := strings.Cut(e.To, "/")
	if r.FormValue("build") != strconv.Itoa(p.build) {
		out.WriteHeader(http.StatusMisdirectedRequest)
	} else if err := w.builds[kind][p.build].serve(r, e); err != nil {
		http.Error(out, err.Error(), http.StatusConflict)
	}
}
