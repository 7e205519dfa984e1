package roomtest

import (
	"cmp"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// A rush is a random script for one full room. It plays in waves: new users take all seats, everybody acts, and many of
// them leave while their actions are still under way. It has many more steps than other scripts, so it hurries
// (fuzz_sampling.go).

const (
	// rushWork is the part of each fixedWork that goes to rushes. On a large map, players meet less often, so its
	// rushes get more, up to largeRushWork.
	rushWork      = fixedWork / 5
	largeRushWork = 2 * fixedWork
	maxFillWork   = 3 * fixedWork // enough for maxRushSeats, unless joins are very slow

	maxRushSeats   = 1000 // a larger room only gets maxCrowd members
	maxJoinTries   = 8    // in a row, with different data
	maxWaves       = 16
	maxRushPlayers = 100 // that act and leave in one wave
	sendsPerWave   = 4   // of each player
	inputsPerWave  = 24  // that are invented and accepted; the players share them
)

// path is the beginning of a script, after which a player is in a room.
type path struct {
	steps  script
	player userInRoom
	alone  bool // others may not get into the same room by the same steps
	work   int
}

// better reports whether a rush should prefer p to q.
func (p path) better(q path) bool {
	if p.alone != q.alone {
		return q.alone
	}
	return cmp.Or(p.work-q.work, cmp.Compare(p.player.user, q.player.user), cmp.Compare(p.player.room, q.player.room)) < 0
}

// notePaths records how the run's players have got into their rooms.
func (r *run) notePaths() {
	if r.hurries || r.probes || r.adapts {
		return
	}
	for m, p := range r.players {
		if p.Member() == nil {
			continue
		}
		found := path{player: m, alone: p.rt.players[0] == p, work: r.work}
		if known, ok := r.paths[p.rt.kind.Name]; !ok || found.better(known) {
			found.steps = r.script.calm()
			r.paths[p.rt.kind.Name] = found
		}
	}
}

// kindsToRush returns the kinds that players can get into, and of which other scripts would miss something: seats that
// their few users do not take, or moments between ticks.
func (g *fuzzer) kindsToRush() (kinds []rooms.Kind) {
	for _, k := range g.Kinds {
		_, reached := g.paths[k.Name]
		direct, small := len(g.entrancesOf(k.Name)) > 0, k.MaxMembers > 0 && k.MaxMembers <= len(users)
		_, ticks := k.New().(rooms.Ticker)
		missesMoments, missesSeats := direct && ticks, !small && (direct || reached)
		if !k.PerUser && (missesMoments || missesSeats) {
			kinds = append(kinds, k)
		}
	}
	return kinds
}

// rushAll plays rushes for each kind that needs them. It returns false if Fuzz must end.
func (g *fuzzer) rushAll(seed uint64) bool {
	g.t.Helper()
	kinds := g.kindsToRush()
	rng := rand.New(rand.NewPCG(seed, 3))
	for _, k := range kinds {
		budget := func() int {
			if bytes := g.large[k.Name]; bytes > 0 {
				return min(bytes/2, largeRushWork) / len(g.large)
			}
			return rushWork / len(kinds)
		}
		for work, last := 0, 0; work+last/2 < budget(); {
			r := g.rush(k.Name, rng, budget()-work)
			if r.failure != nil {
				g.failWith(r.script, r.failure)
				return false
			}
			work, last = work+r.work, r.work
		}
	}
	return true
}

// entrancesOf returns the entries of Game.Join for a kind.
func (g *fuzzer) entrancesOf(kind string) []string {
	return slices.DeleteFunc(slices.Clone(g.Join), func(room string) bool { return kindOf(room) != kind })
}

// rusher chooses the steps of a rush.
type rusher struct {
	explorer
	yield   func(step) bool
	stopped bool // the run has ended
	kind    string
	limit   int // of the run's work; the first wave is always played

	rt      *Room
	seated  []userInRoom
	arrived int // users so far
}

// rush plays a rush for a room of a kind.
func (g *fuzzer) rush(kind string, rng *rand.Rand, limit int) *run {
	x := &rusher{explorer: explorer{run: &run{}, rng: rng, oddEvery: 30}, kind: kind, limit: limit}
	next, stop := iter.Pull(x.steps)
	x.Cleanup(stop)
	return g.play(x.run, next)
}

// take plays a step, and reports whether it had an effect.
func (x *rusher) take(s step) bool {
	x.stopped = x.stopped || !x.yield(s)
	return !x.stopped && !x.script[len(x.script)-1].futile
}

func (x *rusher) steps(yield func(step) bool) {
	x.yield = yield
	x.take(step{action: "hurry"})
	if !x.enterDirectly() && !x.enterByPath() {
		return
	}
	for wave := range maxWaves {
		x.fill()
		if wave == 0 || !x.rt.actor.Ticks().On {
			x.awaitTimer()
		}
		x.sendAll()
		for _, ticks := range []int{1, 4, 8} { // actions take different times
			x.awaitTicks(ticks)
			x.leaveSome()
		}
		if x.stopped || !x.rt.running() || x.work >= x.limit {
			break
		}
	}
	x.awaitTicks(20) // for what the last players have left behind
	if !x.rt.actor.Ticks().On {
		x.awaitTimer()
	}
}

// exhausted reports whether the rush is so far beyond its limit that it cuts its wave short. It still fills the room.
func (x *rusher) exhausted() bool { return x.work > x.limit+rushWork }

// newUser returns a user whose name is as long as a real ID, and makes a long nickname the word for invented data.
func (x *rusher) newUser() string {
	x.arrived++
	x.users = []string{fmt.Sprintf("Player%06d", x.arrived)}
	return fmt.Sprintf("user-%016d", x.arrived)
}

// seat reports whether a player is in the rush's room, and notes it if so. The first such player determines that room.
func (x *rusher) seat(m userInRoom) bool {
	p := x.players[m]
	if p == nil || p.code != wire.CodeNone || p.rt.kind.Name != x.kind || (x.rt != nil && p.rt != x.rt) {
		return false
	}
	x.rt, x.seated = p.rt, append(x.seated, m)
	return true
}

// enterDirectly has the first user join or create the room, and reports whether that has worked.
func (x *rusher) enterDirectly() bool {
	entrances := x.entrancesOf(x.kind)
	for n := 0; n < maxJoinTries && len(entrances) > 0; n++ {
		s := x.enterStepAt(x.newUser(), pick(x.rng, entrances))
		if x.take(s) && x.seat(userInRoom{s.user, s.room}) {
			return true
		}
	}
	return false
}

// enterByPath repeats the steps by which a player of another script has got into a room of the kind.
func (x *rusher) enterByPath() bool {
	p := x.paths[x.kind]
	for _, s := range p.steps {
		x.take(s)
	}
	return x.seat(p.player)
}

// fill takes all seats of the room that new users can get.
func (x *rusher) fill() {
	seats := x.rt.MaxMembers()
	if seats > maxRushSeats {
		seats = maxCrowd
	}
	end := x.work + maxFillWork
	hasSeats := func() bool {
		return !x.stopped && x.work < end && x.rt.running() && !x.rt.Locked() && x.rt.Len() < seats
	}
	for failures, left := 0, 2*seats+maxJoinTries; hasSeats() && failures < maxJoinTries && left > 0; left-- {
		user := x.newUser()
		if failures%2 == 1 { // the nickname may be too long
			x.users = users
		}
		joined := x.take(x.joinStep(user, "join", x.rt.ID())) && x.seat(userInRoom{user, x.rt.ID()})
		if joined || x.follow(user) {
			failures = 0
		} else {
			failures++
		}
	}
}

// follow has a user do what the player of the kind's path has done, and reports whether that leads into the room.
func (x *rusher) follow(user string) bool {
	p := x.paths[x.kind]
	for _, s := range p.steps {
		if s.user == p.player.user && !s.futile && s.action != "bot" {
			data := strings.ReplaceAll(s.data, strconv.Quote(s.user), strconv.Quote(x.users[0]))
			x.take(step{user: user, action: s.action, room: s.room, data: data})
			if latency := x.w.net.latency; latency > 0 {
				x.take(step{action: "wait", wait: 4 * latency}) // for a transfer
			}
		}
	}
	return x.seat(userInRoom{user, p.player.room})
}

// awaitTimer waits for the room's next timer, which often starts the match, if the ticks until then are affordable.
func (x *rusher) awaitTimer() {
	left := x.rt.timeLeft()
	if len(left) == 0 || left[0] <= 0 || left[0] > longestSeek {
		return
	}
	if ticks := left[0].Seconds() * float64(x.checks.secondCost(x.rt)); int(ticks) > max(scriptWork/2, (x.limit-x.work)/2) {
		return
	}
	if x.rt.actor.Ticks().On || x.rng.IntN(2) == 0 { // otherwise the players act before it
		x.take(step{action: "wait", wait: left[0]})
	}
}

// somePlayers returns players that are still in the room, in random order.
func (x *rusher) somePlayers() []userInRoom {
	x.seated = slices.DeleteFunc(x.seated, func(m userInRoom) bool {
		p := x.member(step{user: m.user, room: m.room})
		return p == nil || p.rt != x.rt
	})
	x.rng.Shuffle(len(x.seated), func(i, j int) { x.seated[i], x.seated[j] = x.seated[j], x.seated[i] })
	return x.seated[:min(len(x.seated), maxRushPlayers)]
}

// sendAll has each player send some inputs and requests. Those that the room has accepted are repeated by others,
// because inventing one costs more than handling it.
func (x *rusher) sendAll() {
	var accepted []step
	invented := 0
	for range sendsPerWave {
		players := x.somePlayers()
		for _, m := range players {
			s := step{user: m.user, room: m.room}
			switch {
			case x.stopped || x.exhausted() || x.member(s) == nil:
			case len(accepted) >= inputsPerWave || (len(accepted) > 0 && invented >= 2*inputsPerWave):
				s = pick(x.rng, accepted)
				s.user, s.room = m.user, m.room
				x.take(s)
			default:
				x.users = []string{pick(x.rng, players).user, pick(x.rng, users)}
				invented++
				x.work += 10
				s = x.sendStep(s)
				if x.take(s) {
					accepted = append(accepted, s)
				}
			}
		}
	}
}

// leaveSome has a third of the players leave, but not the last one.
func (x *rusher) leaveSome() {
	players := x.somePlayers()
	for _, m := range players[:(len(players)+1)/3] {
		x.take(step{user: m.user, action: "leave", room: m.room})
		if x.exhausted() {
			return
		}
	}
}

// awaitTicks lets n ticks pass, or a similar time in a room without ticks.
func (x *rusher) awaitTicks(n int) {
	tick := 50 * time.Millisecond
	if x.rt.actor.Ticks().On {
		_, tick = x.rt.actor.NextTick()
	}
	x.take(step{action: "wait", wait: time.Duration(n) * tick})
}
