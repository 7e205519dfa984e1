package roomtest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A flood repeats one input, so it paints a single pixel of a canvas. To spread an input is to repeat it with other numbers
// and strings, for as long as that makes the state grow. What this finds is only ever a warning.

const (
	// spreadBits limits the values that are tried, and the number of inputs.
	spreadBits = 20
	// weighEvery is the number of inputs between two checks of a growing state's full size.
	weighEvery = 8192
)

// noteSpreads keeps a short script for each route that has accepted an input in a run. Its last step is that input.
func (g *fuzzer) noteSpreads(r *run) {
	for id, openings := range r.openings {
		if known := g.spreads[id]; id.action == "stream" && (known == nil || openings[0].steps+2 < len(known)) {
			g.spreads[id] = append(r.scriptBefore(openings[0]), openings[0].input...)
		}
	}
}

// warnOfSizes spreads an input of each route, and warns of the kinds whose state has come near the limit, now or earlier.
func (g *fuzzer) warnOfSizes() {
	g.t.Helper()
	for _, id := range slices.SortedFunc(maps.Keys(g.spreads), probeID.compare) {
		kind, s := id.route.kind, g.spreads[id]
		if g.nearLimit[kind] != "" || g.ignores(checkSize.in(kind)) || g.ignores(checkGrowth.in(kind)) {
			continue
		}
		r := g.playSpread(s)
		how := fmt.Sprintf("\nFuzz has repeated the last step of this script with other values:\n\n%v", s)
		switch {
		case g.nearLimit[kind] != "":
			g.nearLimit[kind] += how
		case r.failure != nil:
			warn(g.t, r.failure.details()+how)
		}
		if r.failure != nil && r.failure.hung { // it may still use the fuzzer
			return
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(g.nearLimit)) {
		if f := (failure{text: g.nearLimit[kind], name: checkSize.in(kind)}); !g.ignores(f.name) {
			warn(g.t, f.details())
		}
	}
}

// playSpread plays a script, and spreads its last step.
func (g *fuzzer) playSpread(s script) *run {
	r := &run{mode: mode{probes: true, skipsRest: true}}
	last, next := s[len(s)-1], s[:len(s)-1].steps()
	return g.play(r, func() (step, bool) {
		if earlier, more := next(); more {
			return earlier, true
		}
		if p := r.member(last); p != nil {
			r.spread(last, p)
		}
		return step{}, false
	})
}

func (r *run) spread(s step, p *Player) {
	rt, lasts, in := p.rt, r.canRepeat(s, p), parseInput(s.data)
	r.endBots()
	r.hurry()
	// send returns the size of the state after n inputs.
	send := func(n int, data func(i int) []byte) int {
		for done := 0; done < n && lasts(); done += floodBatch {
			r.sendBatch(s, p, min(floodBatch, n-done), func(i int) []byte { return data(done + i) })
			r.advance(2*r.w.net.latency, nil)
		}
		return r.checks.measure(rt).last
	}
	size := send(1, func(int) []byte { return []byte(s.data) })
	grows := func(n int, data func(int) []byte) bool {
		before := size
		size = send(n, data)
		return size > before
	}

	// A value's range ends at the highest power of two below which it makes the state grow. Most never do, which one batch shows.
	ranges := map[int]int{}
	for slot := range in.slots() {
		if !grows(spreadBits, func(bit int) []byte { return in.with(map[int]int{slot: 1 << bit}) }) {
			continue
		}
		for bit := 1; bit < spreadBits; bit++ {
			if grows(1, func(int) []byte { return in.with(map[int]int{slot: 3 << (bit - 1)}) }) {
				ranges[slot] = 2 << bit
			}
		}
	}
	rng, values, slots := rand.New(rand.NewPCG(0, 3)), map[int]int{}, slices.Sorted(maps.Keys(ranges))
	random := func(int) []byte {
		for _, slot := range slots {
			values[slot] = rng.IntN(ranges[slot])
		}
		return in.with(values)
	}

	// Each round doubles the number of inputs. If it adds less than half of what the earlier ones did, the state is nearly full.
	first := size
	for sent, round := 0, floodBatch; len(ranges) > 0 && sent < 1<<spreadBits; round = sent {
		before := size
		for left := round; left > 0 && !rt.size.warned; left -= weighEvery {
			size = send(min(left, weighEvery), random)
			rt.measure()
		}
		sent += round
		if grown := size - before; rt.size.warned || grown < round/4 || grown < (before-first)/2 {
			return
		}
	}
}

// variableInput is the text of an input, in pieces. Those with an odd index are its numbers and strings.
type variableInput []string

// maxSlots limits the values of an input that are varied.
const maxSlots = 8

// jsonValues matches the type of a message, a key, a string or a number. Only the last two are in its group.
var jsonValues = regexp.MustCompile(`"type"\s*:\s*"[^"]*"|"(?:[^"\\]|\\.)*"\s*:|("(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*)`)

func parseInput(data string) (in variableInput) {
	rest := 0
	for _, match := range jsonValues.FindAllStringSubmatchIndex(data, -1) {
		if from, to := match[2], match[3]; from >= 0 && in.slots() < maxSlots {
			in, rest = append(in, data[rest:from], data[from:to]), to
		}
	}
	return append(in, data[rest:])
}

func (in variableInput) slots() int { return len(in) / 2 }

// with returns the input with other values in some slots. A string gets the number's digits.
func (in variableInput) with(values map[int]int) (data []byte) {
	for i, piece := range in {
		value, replaced := values[i/2]
		switch {
		case i%2 == 0 || !replaced:
			data = append(data, piece...)
		case strings.HasPrefix(piece, `"`):
			data = strconv.AppendQuote(data, strconv.Itoa(value))
		default:
			data = strconv.AppendInt(data, int64(value), 10)
		}
	}
	return data
}
