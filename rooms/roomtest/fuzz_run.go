package roomtest

import (
	"fmt"
	"hash/maphash"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// mode says how a script is played.
type mode struct {
	thorough      bool // check the state after every step
	adapts        bool // see adapt
	skipsRest     bool // the run ends with its last step
	seeks         bool // see step.limit
	floodsBriefly bool // growth counts as endless after shortFlood inputs
	probes        bool // it has a stream or a comparison, whose timing the game's invariants do not expect
	maxWork       int  // if not 0, waits end when the run has done this much work
}

// run is one execution of a script. It is also the T of its world: a failure ends the run, not the test.
type run struct {
	*fuzzer
	mode
	w         *World
	checks    checks
	players   map[userInRoom]*Player
	controls  map[*Player]*bot // until a step acts for the player
	cleanups  []func()
	accepted  map[string]step // the latest input or request of each sort
	crowded   int             // number of users that crowds have had
	hurries   bool            // see fuzz_sampling.go
	resting   bool            // the last step is over
	stepBegan time.Time
	trial     trial
	openings  map[probeID][]opening // nil unless the script is random

	timerLengths map[pendingTimer]time.Duration // see lengthOf

	unsettled struct { // the result of Eventually; text is "" for nil
		text  string
		since time.Time
	}

	script    script // the steps so far
	failure   *failure
	work      int // roughly, in tens of microseconds
	events    atomic.Int64
	inHandler atomic.Bool
}

// membership identifies a player in a script.
type userInRoom struct{ user, room string }

func (r *run) Helper()                           {}
func (r *run) Logf(string, ...any)               {}
func (r *run) Errorf(format string, args ...any) { r.Fatalf(format, args...) }
func (r *run) Cleanup(f func())                  { r.cleanups = append(r.cleanups, f) }

func (r *run) Fatalf(format string, args ...any) {
	r.fail(format, args...)
	panic(r)
}

// fail records a failure, unless there is one. Unlike Fatalf, it may be called within a handler.
func (r *run) fail(format string, args ...any) {
	if r.failure == nil {
		r.failure = &failure{text: fmt.Sprintf(format, args...), late: r.resting}
	}
}

// play runs the steps that next returns, and then lets the world come to rest.
func (g *fuzzer) play(r *run, next func() (step, bool)) *run {
	r.fuzzer, r.players, r.controls, r.accepted = g, map[userInRoom]*Player{}, map[*Player]*bot{}, map[string]step{}
	var progress atomic.Pointer[script]
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer r.end()
		r.begin()
		for s, more := next(); more && !r.trial.over; s, more = next() {
			s.futile = false
			r.script = append(r.script, r.adapt(s))
			progress.Store(new(r.script))
			r.step(r.script[len(r.script)-1])
		}
		if r.awaitsOutage() {
			r.outage(step{})
		}
		r.rest()
	}()
	if r.finishes(done) {
		return r
	}
	hung := &run{failure: &failure{text: "a call of the handler does not return; a host would stop it after one second", hung: true}}
	if !r.inHandler.Load() {
		hung.failure.text = "a function of the game or of its test does not return"
	}
	if s := progress.Load(); s != nil {
		hung.script = *s
	}
	return hung
}

// playAs plays a given script.
func (g *fuzzer) playAs(m mode, s script) *run {
	if slices.ContainsFunc(s, step.compares) {
		return g.compare(m, s)
	}
	if slices.ContainsFunc(s, step.streams) {
		m.probes, m.skipsRest = true, true
	}
	return g.play(&run{mode: m}, s.steps())
}

// replay plays a script as it is.
func (g *fuzzer) replay(s script) *run { return g.playAs(mode{thorough: true}, s) }

func (s script) steps() func() (step, bool) {
	return func() (first step, ok bool) {
		if ok = len(s) > 0; ok {
			first, s = s[0], s[1:]
		}
		return first, ok
	}
}

func (r *run) begin() {
	r.checks = checks{run: r, stops: map[*Room]*stop{}, sizes: map[*Room]*size{}, initial: map[*Room]map[string]any{}}
	r.w = newWorld(r)
	r.w.observer, r.w.inHandler = &r.checks, &r.inHandler
	if r.w.serve(r.Kinds); r.Setup != nil {
		r.Setup(r.w)
	}
}

// end must be deferred.
func (r *run) end() {
	if v := recover(); v != nil && v != any(r) {
		r.fail("panic: %v\n%s", v, debug.Stack())
	}
	for _, f := range r.cleanups {
		r.cleanUp(f)
	}
}

// cleanUp calls a function of Cleanup, which may fail the run.
func (r *run) cleanUp(f func()) {
	defer func() {
		if v := recover(); v != nil && v != any(r) {
			panic(v)
		}
	}()
	f()
}

// stepTime passes before each step: in a cluster, too, a game can order its players' actions by their times.
const stepTime = time.Microsecond

func (r *run) step(s step) {
	r.events.Add(1)
	if r.hurries {
		r.work++
	} else {
		r.work += 5
	}
	if r.awaitsOutage() {
		r.outage(s)
		return
	}
	r.w.now = r.w.now.Add(stepTime)
	r.stepBegan = r.w.now
	before := r.events.Load()
	r.do(s)
	concernsTime := s.action == "latency" || s.action == "wait" || s.action == "absence" || s.hurries()
	if r.events.Load() == before && !concernsTime {
		r.script[len(r.script)-1].futile = true
	}
	if !r.hurries && (r.thorough || len(r.script)%8 == 0) {
		r.checks.states()
		r.checkResponses()
	}
	r.checkRules()
	r.noteStep()
	r.notePaths()
	r.noteEndings()
	if r.trial.rt != nil && !r.awaitsOutage() && !r.trial.wasReloaded() {
		r.look(s)
	}
}

// patience is how long Game.Eventually may return one error.
const patience = 10 * time.Second

// checkRules ends the run if it has failed, or breaks Always or Eventually.
func (r *run) checkRules() {
	if r.probes {
		r.check("", nil)
		return
	}
	if r.check("Always", r.Always); r.Always != nil {
		r.work += 1 + len(r.w.rooms)/8
	}
	if u := r.unsettled; r.Eventually == nil || u.text == "" && r.w.now.Sub(u.since) < time.Second { // while it holds, a sample is enough
		return
	}
	r.settle()
}

// settle checks Eventually, and reports whether it holds.
func (r *run) settle() bool {
	if r.Eventually == nil {
		return true
	}
	err := r.Eventually(r.w)
	switch u := &r.unsettled; {
	case err == nil:
		u.text, u.since = "", r.w.now
	case err.Error() != u.text:
		u.text, u.since = err.Error(), r.w.now
	case r.w.now.Sub(u.since) >= patience:
		r.Fatalf("Eventually, after %v: %v", patience, err)
	}
	return err == nil
}

// advance advances the clock by d, or until enough, which may be nil, returns true. It checks the rules meanwhile: after
// every tick, or once a second if all rooms are empty.
func (r *run) advance(d time.Duration, enough func() bool) (stopped bool) {
	var checked time.Time
	stopped = r.w.pass(r.w.now.Add(d), func() bool {
		if r.w.now.Sub(checked) >= time.Second || slices.ContainsFunc(r.w.rooms, func(rt *Room) bool { return rt.Len() > 0 }) {
			checked = r.w.now
			r.checkRules()
		}
		return enough != nil && enough()
	})
	r.checkRules()
	return stopped
}

// wait carries out the script's last step, and records how long it took.
func (r *run) wait(s *step) {
	began, before := r.w.now, r.phase()
	defer func() { s.wait = r.w.now.Sub(began) }() // also after a failure
	switch {
	case s.limit == 0 || !r.seeks:
		r.advance(s.wait, func() bool { return r.maxWork > 0 && r.work >= r.maxWork })
	case r.advance(s.limit, func() bool { return r.phase() != before }):
		r.advance(0, nil) // the rest of this moment, as in a replay
	default:
		s.limit = 0
	}
}

// phase returns a digest of the rooms' timers and numbers of members. When it changes, a round has ended, a match has
// begun or a deadline has passed. Many bugs need a step at such a moment.
func (r *run) phase() (sum uint64) {
	for i, rt := range r.w.rooms {
		sum += maphash.Comparable(phaseSeed, i) * uint64(rt.Len())
		for name := range rt.actor.Timers().Each {
			sum += maphash.String(phaseSeed, name) * uint64(i+1)
		}
	}
	return sum
}

var phaseSeed = maphash.MakeSeed()

// check ends the run if it has failed, or if an invariant, which may be nil, does not hold.
func (r *run) check(name string, invariant func(*World) error) {
	if r.failure == nil && invariant != nil {
		if err := invariant(r.w); err != nil {
			r.fail("%s: %v", name, err)
		}
	}
	if r.failure != nil {
		panic(r)
	}
}

// rest ends a run: it lets the world settle, replays all journals, restarts the rooms, and lets all players leave.
func (r *run) rest() {
	if r.trial.over { // the world may have stopped halfway
		return
	}
	for _, rt := range r.w.rooms {
		if rt.updates.sampled && rt.running() {
			rt.catchUp()
		}
	}
	r.checks.states()
	r.checkResponses()
	if r.checkRules(); r.skipsRest || r.hurries {
		return
	}
	r.resting = true
	r.endBots()
	r.advance(patience, func() bool { return r.settle() && len(r.w.net.queue) == 0 })
	r.checkResponses()
	for _, rt := range slices.Clone(r.w.rooms) {
		if rt.running() && rt.kind.Durability.Journaled() {
			rt.Crash()
		}
		if rt.running() && rt.kind.Durability.Interval() > 0 {
			rt.Restart()
		}
	}
	r.checkRules()
	for _, rt := range slices.Clone(r.w.rooms) {
		for _, p := range rt.players {
			if p.code == wire.CodeNone && !p.leaving {
				p.Leave()
			}
		}
	}
	r.giveUpSeats()
	if r.AtRest != nil {
		r.advance(10*time.Minute, nil)
	} else {
		r.advance(time.Second, nil)
		r.advance(patience, r.settle)
	}
	r.checks.states()
	r.check("AtRest", r.AtRest)
}

func (r *run) endBots() {
	for _, b := range r.w.bots {
		b.ended = true
	}
}

func (rt *Room) running() bool {
	_, closed := rt.Closed()
	return !rt.unloaded && !closed
}

// find returns the room that a step names, or nil.
func (r *run) find(room string) *Room {
	kind, number, numbered := strings.Cut(room, "#")
	if !numbered {
		return r.w.byID[wire.RoomID(room)]
	}
	n, _ := strconv.Atoi(number) // 0 after an error
	if all := r.w.Rooms(kind); n > 0 && n <= len(all) {
		return all[n-1]
	}
	return nil
}

// member returns the player of a step, or nil if it is not a member.
func (r *run) member(s step) *Player {
	if p := r.players[userInRoom{s.user, s.room}]; p != nil && p.code == wire.CodeNone && !p.leaving {
		return p
	}
	return nil
}

// join returns a new player, or nil if it is rejected.
func (r *run) join(user, room, data string) *Player {
	if rt := r.find(room); rt != nil {
		room = rt.ID()
	} else if strings.Contains(room, "#") {
		return nil
	}
	p, _ := r.w.TryJoin(room, user, data)
	return p
}

func (r *run) do(s step) {
	p, rt := r.member(s), r.find(s.room)
	switch s.action {
	case "join", "tab":
		if p != nil && s.action == "join" {
			return
		}
		if p := r.join(s.user, s.room, s.data); p != nil {
			r.players[userInRoom{s.user, s.room}] = p
		} else {
			r.script[len(r.script)-1].futile = true
		}
	case "create":
		r.create(s)
	case "down":
		if r.trial.rt == nil {
			r.crashAll(slices.Clone(r.w.rooms), s.wait)
			r.unsettled.text = ""
		}
	case "bot":
		if play := r.Bots[s.room]; play != nil && r.trial.rt == nil {
			if p := r.join(s.user, s.room, ""); p != nil {
				r.w.Go(func() {
					r.checks.botJoined(p, s.room)
					play(p)
				})
			}
		}
	case "crowd":
		for range s.size {
			r.crowded++
			r.join(fmt.Sprint("user", r.crowded), s.room, "")
		}
	case "wait":
		r.wait(&r.script[len(r.script)-1])
	case "failover", "outage":
		r.beginTrial(s, rt)
	case "absence":
		r.stayAway(s.wait)
	case "hurry":
		r.hurry()
	case "latency":
		r.w.SetLatency(s.wait)
	case "spectate", "checkpoint", "crash", "restart":
		if rt != nil && rt.running() {
			r.disturb(s, rt)
		}
	default:
		if p != nil {
			r.act(s, p)
		}
	}
}

// crashAll keeps the running ones of the given rooms down for d, all at the same time.
func (r *run) crashAll(all []*Room, d time.Duration) {
	if i := slices.IndexFunc(all, (*Room).running); i >= 0 {
		all[i].CrashFor(d, func() { r.crashAll(all[i+1:], d) })
	}
}

func (r *run) disturb(s step, rt *Room) {
	switch {
	case r.trial.rt != nil && s.action != "spectate": // a comparison has one crash
	case s.action == "spectate":
		_, _ = rt.TrySpectate(s.user, nil, nil) // the room may reject it
	case s.action == "crash":
		rt.Crash()
		r.unsettled.text = "" // the room may have gone back
	case rt.kind.Durability.Interval() == 0: // a migration keeps its members, but Restart cannot
	case s.action == "checkpoint":
		rt.Checkpoint()
	default:
		rt.Restart()
	}
}

func (r *run) act(s step, p *Player) {
	if b := r.controls[p]; b != nil { // it would not expect what the step does
		b.ended = true
	}
	switch s.action {
	case "input", "request":
		p.requests[p.sent+1] = s.action == "request" // without waiting for the response
		p.answer = nil
		p.send(append([]byte{}, s.data...))
		if p.unread = nil; p.Connected() && p.failed == nil && (p.answer == nil || p.answer.Code == wire.CodeNone) {
			r.accepted[s.sort()] = s
		} else if p.Connected() {
			r.script[len(r.script)-1].futile = true
		}
	case "flood-input", "flood-request":
		r.flood(s, p)
	case "stream-input", "stream-request":
		r.stream(s, p)
	case "leave":
		p.Leave()
	case "away":
		p.StepAway()
	case "drop":
		if p.Connected() {
			p.Drop()
		}
	case "back":
		if !p.Connected() && !p.following {
			p.Back()
		}
	}
}
