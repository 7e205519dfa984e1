package sim

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// This file has the three dimensions of TestScriptedChanges: changes, channels and moments.

// change is a difference between two builds of a kind.
type change struct {
	name     string
	from, to dockBuild
	harmless bool // all data must arrive whole
	removes  bool // it removes a field, and adds none
	option   bool // it changes no type
}

// typeChanges returns the changes of the game's types. Each build declares its own Crate.
func typeChanges(c *customs) []change {
	type bag struct{ Shells int }
	type Crate struct {
		Docket docket
		Gold   int
		Bags   []bag
	}
	type plainCrate = Crate
	plain := newDockBuild[Crate](c)
	all := []change{{name: "nothing", from: plain, to: plain, harmless: true}}
	add := func(name string, from, to dockBuild) { all = append(all, change{name: name, from: from, to: to}) }
	remove := func(name string, from, to dockBuild) {
		all = append(all, change{name: name, from: from, to: to, removes: true})
	}
	{
		type Crate struct {
			Docket     docket
			Gold, Gems int
			Bags       []bag
		}
		gems := newDockBuild[Crate](c)
		add("field added", plain, gems)
		remove("field removed", gems, plain)

		converting, oneWay, forgetful := gems, gems, plain
		converting.kind.StateVersion, oneWay.kind.StateVersion, forgetful.kind.StateVersion = 1, 1, 1
		oneWay.kind.OneWay = true
		converting.kind.New = func() rooms.Handler {
			return &convertingDock[Crate, plainCrate]{upgradingDock[Crate, plainCrate]{dock[Crate]{customs: c}}}
		}
		oneWay.kind.New = func() rooms.Handler { return &upgradingDock[Crate, plainCrate]{dock[Crate]{customs: c}} }
		forgetful.kind.New = func() rooms.Handler {
			return &convertingDock[plainCrate, plainCrate]{upgradingDock[plainCrate, plainCrate]{dock[plainCrate]{customs: c}}}
		}
		add("state version", plain, converting)
		add("one-way state version", plain, oneWay)
		remove("Upgrade omits a field", gems, forgetful)
	}
	{
		type Crate struct {
			Docket docket
			Gold   int
			Bags   []struct{ Shells, Pearls int }
		}
		add("nested field added", plain, newDockBuild[Crate](c))
		remove("nested field removed", newDockBuild[Crate](c), plain)
	}
	{
		type Crate struct {
			Docket docket
			Coins  int
			Bags   []bag
		}
		add("field renamed", plain, newDockBuild[Crate](c))
	}
	{
		type Crate struct {
			Docket docket
			Gold   string
			Bags   []bag
		}
		add("field retyped", plain, newDockBuild[Crate](c))
	}
	type Chest plainCrate
	add("new type", plain, newDockBuild[Chest](c))
	return all
}

// kindOption sets a field of rooms.Kind. Its name begins with that of the field.
type kindOption struct {
	name     string
	set      func(*rooms.Kind)
	harmless bool
}

var kindOptions = []kindOption{
	{"Durability None", func(k *rooms.Kind) { k.Durability = rooms.None() }, false},
	{"Durability Checkpoint", func(k *rooms.Kind) { k.Durability = rooms.Checkpoint(200 * time.Millisecond) }, true},
	{"Durability Degrading", func(k *rooms.Kind) { k.Durability = rooms.Journal().Degrading() }, true},
	{"Tasks", func(k *rooms.Kind) { k.Tasks = nil }, false},
	{"CreatedBy", func(k *rooms.Kind) { k.CreatedBy = rooms.Backend }, false},
	{"Names", func(k *rooms.Kind) { k.Names = []string{"global"} }, false},
	{"PerUser", func(k *rooms.Kind) { k.PerUser = true }, false},
	{"UserSeats", func(k *rooms.Kind) { k.UserSeats = true }, true},
	{"Codes", func(k *rooms.Kind) { k.Codes = true }, false},
	{"MaxMembers", func(k *rooms.Kind) { k.MaxMembers = 2 }, true},
	{"Obsolete", func(k *rooms.Kind) { k.Obsolete = []string{"State.Karma"} }, true},
	{"Placement", func(k *rooms.Kind) { k.Placement = rooms.ByHash() }, true},
	{"Grace", func(k *rooms.Kind) { k.Grace = 3 * time.Second }, true},
	{"EmptyAfter", func(k *rooms.Kind) { k.EmptyAfter = time.Second }, true},
	{"KeepFor", func(k *rooms.Kind) { k.KeepFor = time.Hour }, true},
	{"ResumeMessages", func(k *rooms.Kind) { k.ResumeMessages = 1 }, true},
	{"ResumeBytes", func(k *rooms.Kind) { k.ResumeBytes = 1 << 10 }, true},
	{"Mailbox", func(k *rooms.Kind) { k.Mailbox = 16 }, true},
	{"MaxRewind", func(k *rooms.Kind) { k.MaxRewind = 400 * time.Millisecond }, true},
	{"OptionalSettings", func(k *rooms.Kind) { k.OptionalSettings = true }, false},
	{"MaxSpectators", func(k *rooms.Kind) { k.MaxSpectators = 1 }, true},
	{"SpectatorDelay", func(k *rooms.Kind) { k.MaxSpectators, k.SpectatorDelay = 1, time.Second }, true},
	{"SpectatorReach", func(k *rooms.Kind) { k.MaxSpectators, k.SpectatorReach = 1, 10 }, true},
	{"TickRate", func(k *rooms.Kind) { k.TickRate, k.New = 1, lively(k.New) }, true},
	{"ShareRate", func(k *rooms.Kind) { k.TickRate, k.ShareRate, k.New = 1, 1, lively(k.New) }, true},
}

// notOptions are the other fields of rooms.Kind. typeChanges varies those in the first line, and the rest only describe
// the kind to clients.
var notOptions = []string{
	"New", "Routes", "StateVersion", "OneWay",
	"Name", "Tells", "Constants",
}

// steadyCrate is the crate of the kinds whose options change.
type steadyCrate struct {
	Docket docket
	Gold   int
}

// livelyDock also ticks, and shares a state.
type livelyDock struct {
	*dock[steadyCrate]
	shown struct{ Open bool } `cbor:"-"`
}

func (*livelyDock) Tick(rooms.Room, time.Duration) {}
func (d *livelyDock) Shared() any                  { return &d.shown }

func lively(plain func() rooms.Handler) func() rooms.Handler {
	return func() rooms.Handler { return &livelyDock{dock: plain().(*dock[steadyCrate])} }
}

// allChanges returns all changes of a kind with the given options.
func allChanges(c *customs, d rooms.Durability, emptyAfter time.Duration) []change {
	base := func(b dockBuild) dockBuild {
		b.kind.Durability, b.kind.EmptyAfter = d, emptyAfter
		return b
	}
	all := typeChanges(c)
	for i := range all {
		all[i].from, all[i].to = base(all[i].from), base(all[i].to)
	}
	without := base(newDockBuild[steadyCrate](c))
	for _, o := range kindOptions {
		with := without
		o.set(&with.kind)
		all = append(all,
			change{name: o.name + " set", from: without, to: with, harmless: o.harmless, option: true},
			change{name: o.name + " unset", from: with, to: without, harmless: o.harmless, option: true})
	}
	return all
}

// channel is a way in which data reaches game code. A cell has two rooms: home starts on the build that writes the data, and
// away on the other.
type channel struct {
	name   string
	routes string // the functions of package rooms that receive the data

	before func(*cell) error // runs before the moment, and returns the sender's error
	after  func(*cell) error // likewise, after it
	// exception is the phrase with which the manual allows game code to get a part of the data, if it does.
	exception string
	stored    bool // the data is in home's state, which only a rollback may put into a copy
	outside   bool // a client, a backend or an HTTP route sends the data
}

func errandAt(room func(*cell) string, verb string, to func(*cell) string) func(*cell) error {
	return func(c *cell) error { return c.command(room(c), Errand{verb, c.id, to(c)}) }
}

func withMember(send func(*cell) error) func(*cell) error {
	return func(c *cell) error {
		if _, err := c.join("", c.home(), nil); err != nil {
			return err
		}
		return send(c)
	}
}

func inAdmission(room func(*cell) string, verb string, to func(*cell) string) func(*cell) error {
	return func(c *cell) error {
		_, err := c.join(verb+" "+c.id+" "+to(c), room(c), nil)
		return err
	}
}

var (
	atHome, atAway, atNew = (*cell).home, (*cell).away, (*cell).unborn
	storeCrate            = errandAt(atHome, "store", atNew)
	auditCrate            = (*cell).audit
)

// Checkpoints and journals carry the channel "state", according to the kind's durability. Drains and handovers are moments.
var channels = []channel{
	{name: "state", stored: true, before: storeCrate, after: auditCrate},
	{name: "migration", stored: true, after: auditCrate, before: func(c *cell) error {
		defer c.move(c.home(), c.other)
		return storeCrate(c)
	}},
	{name: "message", routes: "OnMessage", before: errandAt(atHome, "send", atAway)},
	{name: "reply", routes: "OnReply", before: errandAt(atAway, "ask", atHome)},
	{name: "refund", routes: "OnReply", before: errandAt(atHome, "send", atAway), after: (*cell).refund},
	{name: "lookup", routes: "OnMessage", before: inAdmission(atHome, "look", atAway)},
	{name: "lookup-reply", routes: "OnAdmit", before: inAdmission(atAway, "peek", atHome), exception: "the caller of a lookup"},
	{name: "transfer", routes: "OnJoin", before: withMember(errandAt(atHome, "transfer", atAway))},
	{name: "transfer-settings", routes: "OnConfigure", before: withMember(errandAt(atHome, "found", atNew))},
	{name: "lead", routes: "OnJoin", before: withMember(errandAt(atHome, "lead", atAway)), exception: "`rooms.Lead`"},
	{name: "task", before: errandAt(atHome, "task", atNew), exception: "the payloads of tasks"},
	{name: "route-call", outside: true, routes: "OnCommand", before: func(c *cell) error { return c.callRoute(c.author, "call", c.away()) }},
	{name: "route-lookup", routes: "OnMessage", before: func(c *cell) error { return c.callRoute(c.author, "look", c.away()) }},
	{name: "route-response", exception: "HTTP route", before: func(c *cell) error { return c.callRoute(1-c.author, "fetch", c.home()) }},
	{name: "route-reply", exception: "HTTP route", before: func(c *cell) error { return c.callRoute(1-c.author, "peek", c.home()) }},

	// Backends and clients outlive the build that they were written for.
	{name: "command", outside: true, routes: "OnCommand", after: func(c *cell) error { return c.command(c.away(), c.crate()) }},
	{name: "settings", outside: true, routes: "OnConfigure", after: func(c *cell) error { return c.create(c.unborn(), c.crate()) }},
	{name: "join", outside: true, routes: "OnJoin", after: func(c *cell) error {
		_, err := c.join("", c.away(), mustJSON(c.crate()))
		return err
	}},
	{name: "input", outside: true, routes: "OnInput", after: func(c *cell) error {
		r, err := c.join("", c.away(), nil)
		if err == nil {
			_, err = r.Send(typedJSON(c.crate()))
		}
		return err
	}},
	{name: "request", outside: true, routes: "OnRequest", after: func(c *cell) error {
		r, err := c.join("", c.away(), nil)
		if err == nil {
			_, err = r.Request(context.Background(), typedJSON(c.crate()))
		}
		return err
	}},
	{name: "player-settings", outside: true, routes: "OnCreate", after: (*cell).createAsPlayer},
}

// deployMoment is something that happens during a deploy. It begins with the old build on the first host, and the new build on
// the others. The new build writes the data, on the second host.
type deployMoment struct {
	name    string
	hosts   int
	happen  func(*script)
	byOld   bool // the old build writes the data instead
	unloads bool
	gone    bool // at some time, no host runs the build that has written the data
	checked bool // a host rolls back in place, which it refuses if a change is one-way
}

const docksUnloadAfter = 3 * time.Second

func (s *script) switchBuild(n *node, build int) {
	s.nextBuild = func() int { return build }
	if report := s.restartInPlace(s.r, n, loadProgram); report.Error != "" {
		s.t.Fatalf("restart %s: %s", n.name, report.Error)
	}
	time.Sleep(propagationTime)
}

func drainSecondHost(s *script) {
	s.request(http.MethodPost, "/v1/drain", fmt.Sprintf(`{"host":%q}`, s.hosts[1].name))
	time.Sleep(30 * time.Second)
}

func awaitUnloading(*script) { time.Sleep(4 * docksUnloadAfter) }

var moments = []deployMoment{
	{name: "both builds run", hosts: 2, happen: func(*script) {}},
	{name: "unload", hosts: 2, unloads: true, happen: awaitUnloading},
	{name: "unload of old rooms", hosts: 2, unloads: true, byOld: true, happen: awaitUnloading},
	{name: "drain", hosts: 3, happen: drainSecondHost},
	{name: "crash", hosts: 3, happen: func(s *script) { s.replaceBuild(s.hosts[1], 1) }},
	{name: "handover", hosts: 2, happen: func(s *script) { s.switchBuild(s.hosts[1], 1) }},
	{name: "end of the deploy", hosts: 2, byOld: true, gone: true, happen: func(s *script) { s.switchBuild(s.hosts[0], 1) }},
	{name: "rollback by handover", hosts: 2, gone: true, checked: true, happen: func(s *script) { s.switchBuild(s.hosts[1], 0) }},
	{name: "rollback by drain", hosts: 2, gone: true, happen: func(s *script) {
		drainSecondHost(s)
		s.replaceBuild(s.hosts[1], 0)
	}},
	{name: "rollback by crash", hosts: 2, gone: true, happen: func(s *script) { s.replaceBuild(s.hosts[1], 0) }},
	{name: "deploy again", hosts: 2, gone: true, checked: true, happen: func(s *script) {
		s.switchBuild(s.hosts[1], 0)
		s.switchBuild(s.hosts[1], 1)
		s.switchBuild(s.hosts[0], 1)
	}},
}
