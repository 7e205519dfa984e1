package roomtest

import (
	"slices"
	"strings"
	"time"
)

// maxShrinkWork limits the shrinking of a script to some seconds; see run.work.
const maxShrinkWork = 20 * fixedWork

// shrinker holds the shortest script so far that fails as the first one did.
type shrinker struct {
	game     *Game
	script   script
	failure  *failure
	attempts int // for each candidate
	work     int
}

// shrink returns a short script with a failure like f. flaky is set if it does not fail every time.
func (g *Game) shrink(s script, f *failure) (_ script, _ *failure, flaky bool) {
	if f.hung {
		return s, f, false
	}
	k := &shrinker{game: g, script: s, failure: f, attempts: 1}
	grows := f.summary() == growsForEver // which takes long to prove, so that is done once
	for n := 0; n < 3 && !grows; n++ {
		if r := g.play(&run{thorough: true}, k.script.steps()); r.failure == nil || r.failure.hung {
			flaky, k.attempts = true, 4
		} else {
			k.script, k.failure = r.script, r.failure
		}
	}
	for before := len(k.script) + 1; len(k.script) < before && k.work < maxShrinkWork; {
		before = len(k.script)
		k.removeGroups()
		k.removeRanges()
		k.mergeWaits()
		k.removePairs()
	}
	k.shortenWaits()
	for i := 0; i < len(k.script); i++ {
		if candidate := slices.Clone(k.script); strings.HasPrefix(candidate[i].action, "flood-") {
			candidate[i].action = strings.TrimPrefix(candidate[i].action, "flood-")
			k.try(candidate)
		}
	}
	if grows {
		if k.failure = g.replay(k.script); !f.like(k.failure) {
			return s, f, false
		}
	}
	return k.script, k.failure, flaky
}

// try keeps a candidate if it fails, up to the step at which it does.
func (k *shrinker) try(candidate script) bool {
	for n := 0; n < k.attempts && k.work < maxShrinkWork; n++ {
		r := k.game.play(&run{thorough: true, adapts: true, floodsBriefly: k.failure.summary() == growsForEver}, candidate.steps())
		if k.work += r.work; r.failure != nil && r.failure.hung {
			k.work = maxShrinkWork
		} else if k.failure.like(r.failure) {
			k.script, k.failure = r.script, r.failure
			return true
		}
	}
	return false
}

// removeGroups removes all steps with one action, and all those of one user.
func (k *shrinker) removeGroups() {
	for _, key := range []func(step) string{func(s step) string { return s.action }, func(s step) string { return s.user }} {
		tried := map[string]bool{"": true}
		for _, s := range k.script {
			if !tried[key(s)] {
				tried[key(s)] = true
				k.try(slices.DeleteFunc(slices.Clone(k.script), func(other step) bool { return key(other) == key(s) }))
			}
		}
	}
}

func (k *shrinker) removeRanges() {
	for size := max(1, len(k.script)/2); size > 0; size /= 2 {
		for end := len(k.script); end > 0; end = min(end-size, len(k.script)) {
			k.try(slices.Concat(k.script[:max(0, end-size)], k.script[end:]))
		}
	}
}

// maxPaired is the longest script for removePairs.
const maxPaired = 24

// removePairs removes two steps at once, such as a move of each player.
func (k *shrinker) removePairs() {
	for i := 0; i < len(k.script) && len(k.script) <= maxPaired; i++ {
		for j := i + 1; j < min(len(k.script), i+4); j++ {
			k.try(slices.Concat(k.script[:i], k.script[i+1:j], k.script[j+1:]))
		}
	}
}

// mergeWaits adds each wait to the next one.
func (k *shrinker) mergeWaits() {
	for i := 0; i < len(k.script); i++ {
		next := i + 1 + slices.IndexFunc(k.script[i+1:], func(s step) bool { return s.action == "wait" })
		if k.script[i].action != "wait" || next == i {
			continue
		}
		candidate := slices.Clone(k.script)
		if candidate[next].wait += candidate[i].wait; k.try(slices.Delete(candidate, i, i+1)) {
			i--
		}
	}
}

func (k *shrinker) shortenWaits() {
	for i := 0; i < len(k.script); i++ {
		for i < len(k.script) && (k.script[i].action == "wait" && k.script[i].wait > 50*time.Millisecond || k.script[i].size > 1) {
			candidate := slices.Clone(k.script)
			candidate[i].wait, candidate[i].size = (candidate[i].wait / 2).Round(10*time.Millisecond), candidate[i].size/2
			if !k.try(candidate) {
				break
			}
		}
	}
}
