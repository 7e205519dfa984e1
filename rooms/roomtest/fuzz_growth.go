package roomtest

import (
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// maxGrowth returns how much a script may grow a state. It counts bytes before compression, because repeated inputs compress
// far better than real ones.
func maxGrowth() int { return max(checkpointLimit(), snapshot.HostMaxBytes) }

const growsForEver = "the state grows without a limit, or with one above the size at which a host stops saving a room (8 MiB by default)"

const (
	// A flood's inputs arrive floodBatch at a time, or fewer if they are large.
	floodBatch      = 32
	floodBatchBytes = 32 << 10
	// shortFlood is enough inputs to recognize a growth that is already known.
	shortFlood = 256
	// maxNewRooms ends a flood or a stream. A host limits the size of each room, and many rooms slow every step down.
	maxNewRooms = 32

	// A stream has streamBatch inputs after each streamPause, which any gateway allows.
	streamBatch = 10
	streamPause = 100 * time.Millisecond
	// longestMatch is the time in which a stream must be able to fill a room.
	longestMatch = time.Hour
)

// flood repeats an input for as long as the world's state grows. Growth is a finding only once a room has exceeded maxGrowth,
// so any lower cap passes.
func (r *run) flood(s step, p *Player) {
	name := checkGrowth.in(p.rt.kind.Name)
	batch := max(1, min(floodBatch, floodBatchBytes/(len(s.data)+1)))
	lasts := r.canRepeat(s, p)
	first := r.checks.states()
	for sent, measured, measureAt, before := 0, 0, batch, first; lasts(); {
		r.repeat(s, p, batch)
		if sent += batch; sent < measureAt {
			continue
		}
		r.advance(2*r.w.net.latency, nil)
		after := r.checks.states()
		if after-before < min(sent/4, (sent-measured)/2) || r.failure != nil { // less than a byte for two of the latest inputs
			break
		}
		if sent >= shortFlood && (r.floodsBriefly || r.ignores(name)) {
			r.found(name, growsForEver)
			break
		}
		// It is measured after twice the inputs, or just after it should have exceeded the limit.
		left := (maxGrowth() + first - after) * (sent - measured) / max(after-before, 1)
		if left < 0 { // several rooms share the growth
			left = sent
		}
		before, measured, measureAt = after, sent, sent+min(sent, left+sent/16)
	}
	r.endRepeats()
}

// stream is like flood, but time passes, and only the player's room counts. It finds a log whose turns are limited,
// but not their number.
func (r *run) stream(s step, p *Player) {
	rt, began, lasts := p.rt, r.w.now, r.canRepeat(s, p)
	name := checkGrowth.in(rt.kind.Name)
	if r.ignores(name) {
		return
	}
	r.endBots()
	before := r.checks.measure(rt).last
	for period := time.Second / 2; r.failure == nil; period = r.w.now.Sub(began) {
		for range period / streamPause {
			if !lasts() {
				r.endRepeats()
				return
			}
			r.repeat(s, p, streamBatch)
			r.advance(streamPause, nil)
		}
		r.checks.states()
		after := r.checks.sizes[rt].last
		if (after-before)*int(longestMatch/period) < maxGrowth() {
			break
		}
		if before = after; r.floodsBriefly && period > time.Second {
			r.found(name, growsForEver)
		}
	}
	r.endRepeats()
}

func (s step) streams() bool { return strings.HasPrefix(s.action, "stream-") }

// canRepeat returns a function that reports whether a flood or a stream that begins now may go on.
func (r *run) canRepeat(s step, p *Player) func() bool {
	rt, limit := p.rt, len(r.w.rooms)+maxNewRooms
	return func() bool {
		stays := r.member(s) != nil && p.Connected() && p.rt == rt
		return stays && len(r.w.rooms) < limit
	}
}

// repeat sends the input of a step n times, as one event.
func (r *run) repeat(s step, p *Player, n int) {
	data := []byte(s.data)
	r.sendBatch(s, p, n, func(int) []byte { return data })
}

// sendBatch is like repeat, with other data for each input.
func (r *run) sendBatch(s step, p *Player, n int, input func(i int) []byte) {
	request := strings.HasSuffix(s.action, "request")
	for i := 0; i < n && p.Connected(); i++ {
		data := input(i)
		p.sent++
		p.requests[p.sent], p.kept[p.sent] = request, data
		p.transmit(p.sent, data)
	}
	p.rt.updates.mayWait = true
	p.rt.endEvent()
	p.unread = nil
	r.work += n / 4
}

// endRepeats checks and saves the rooms, which the repeated steps have not done.
func (r *run) endRepeats() {
	r.check("", nil)
	for _, rt := range slices.Clone(r.w.rooms) {
		if rt.running() && rt.kind.Durability.Interval() > 0 {
			rt.Checkpoint()
		}
	}
}
