package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// A rule says when a count speaks against a build. Besides, chance must not explain the count; see [significant].
type rule struct {
	event api.EventType
	from  Stage // the rule applies in this stage and the stricter ones
	least int64 // events
	// exceeds reports whether a count is so far above a reference that it matters.
	exceeds func(now, usual api.Count) bool

	alone    bool                        // one player is enough, so repeats count
	absolute bool                        // it needs no baseline, and the build's own past is no excuse
	only     func(api.Topic, Table) bool // if not nil, selects topics, given all counts since the start
}

// SeveralPlayers is the smallest count that one or two players cannot cause alone; see api.Count.Repeats.
const SeveralPlayers = 3

var rules = []rule{
	// Failures.
	{event: api.Errors, least: 10, exceeds: halved},
	{event: api.Errors, least: 10, exceeds: jumped(0.01, 1), alone: true},
	{event: api.Errors, least: 10, exceeds: jumped(0.75, 1), alone: true, absolute: true, only: neverWorked},
	{event: api.Undecodable, least: 10, exceeds: doubled, absolute: true},
	{event: api.Errors, from: Fresh, least: 5, exceeds: rose},
	{event: api.Errors, from: Fresh, least: 5, exceeds: jumped(0, 1), alone: true},
	{event: api.TransferFailed, from: Fresh, least: 5, exceeds: becameRule},
	{event: api.TransferFailed, from: Fresh, least: SeveralPlayers, exceeds: becameRule, absolute: true, only: toUnknownKind},
	{event: api.MessageFailed, from: Fresh, least: 5, exceeds: rose},
	{event: api.MessageFailed, from: Fresh, least: 5, exceeds: jumped(0, 1), alone: true},
	{event: api.MessageFailed, from: Fresh, least: 10, exceeds: jumped(0.01, 1), alone: true},
	{event: api.MessageFailed, from: Fresh, least: SeveralPlayers, exceeds: becameRule, absolute: true, only: toUnknownKind},

	// Changes of behavior. Every game does these things, so no amount of them is wrong by itself. A kind that does them as a
	// matter of course also does them in bursts: players hold a key against a wall, or a round of matches ends.
	{event: api.Refused, from: Settled, least: 10, exceeds: newHabit},
	{event: api.Refused, from: Settled, least: 10, exceeds: jumped(0.25, 1)},
	{event: api.Kicked, from: Settled, least: 10, exceeds: newHabit},
	// A room that closes leaves its host, so a canary cannot collect more closes than it has rooms, however long it runs.
	{event: api.Closed, from: Settled, least: SeveralPlayers, exceeds: newHabit},
	{event: api.Sent, from: Settled, least: 10, exceeds: flood(5, 5, 1)}, // lower, because the store paces a loop between rooms
	{event: api.Logged, from: Settled, least: 10, exceeds: flood(10, 20, 5)},
}

// jumped requires a share of at least is, where it was at most was.
func jumped(was, is float64) func(now, usual api.Count) bool {
	return func(now, usual api.Count) bool { return usual.Share() <= was && now.Share() >= is }
}

var (
	becameRule = jumped(0.25, 0.9)
	newHabit   = jumped(0.01, 0.9) // the kind hardly ever did it, and now nearly always does
)

// halved reports whether half as many calls work, unless few did before.
func halved(now, usual api.Count) bool { return jumped(0.75, (1+usual.Share())/2)(now, usual) }

func doubled(now, usual api.Count) bool {
	return now.Share() > 2*usual.Share()+0.2 || halved(now, usual)
}

// rose gives a narrow margin to a handler that hardly ever failed, and a wide one to the others. Many games return errors for
// ordinary rejections, and how many depends on who plays.
func rose(now, usual api.Count) bool {
	return now.Share() > 20*usual.Share()+0.01 || doubled(now, usual)
}

// flood requires factor times the usual volume, whether that follows the time or the load. It also requires more than games
// need: a rate per second in total, and one for each room and member.
func flood(factor, total, each float64) func(now, usual api.Count) bool {
	return func(now, usual api.Count) bool {
		if min(now.Seconds, usual.Seconds, usual.Others) == 0 {
			return false
		}
		seconds, load := float64(now.Seconds), float64(now.Others)
		expected := float64(usual.Events) * max(seconds/float64(usual.Seconds), load/float64(usual.Others))
		return float64(now.Events) >= max(factor*expected, total*seconds, each*load)
	}
}

// neverWorked reports whether all calls of an HTTP route have failed, or all inputs (or joins, and so on) of a kind.
func neverWorked(t api.Topic, all Table) bool {
	if t.Kind == "" {
		return all[t].Others == 0
	}
	handler, _, _ := strings.Cut(t.Of, " ")
	for other, c := range all {
		isSibling := other.Kind == t.Kind && other.Event == t.Event && strings.HasPrefix(other.Of, handler)
		if isSibling && c.Others > 0 {
			return false
		}
	}
	return true
}

func toUnknownKind(t api.Topic, _ Table) bool { return t.Of == "" }

const (
	assumedOccasions = 1000 // the weight that an absolute rule gives to a short or missing baseline
	minExcuse        = 5    // events from which a further reference counts
)

// holds reports whether a count breaks the rule, compared with the baseline and with each further reference.
func (r rule) holds(now, usual api.Count, references []Table) bool {
	if !r.alone {
		now.Events -= now.Repeats
	}
	if r.absolute && usual.Events+usual.Others < assumedOccasions {
		usual.Events = int64(usual.Share() * assumedOccasions)
		usual.Others = assumedOccasions - usual.Events
	}
	if now.Events < r.least || !r.exceeds(now, usual) || !significant(now, usual) {
		return false
	}
	return !slices.ContainsFunc(references, func(t Table) bool { return r.excuses(t[now.Topic], now, usual) })
}

// excuses reports whether a count of a good build is near the new build's, or has left the baseline too.
func (r rule) excuses(good, now, usual api.Count) bool {
	if good.Events > 0 && significant(good, usual) {
		return !r.exceeds(now, good) || r.exceeds(good, usual) || doubled(good, usual)
	}
	return good.Events >= minExcuse && !r.exceeds(now, good)
}

// significant reports whether two shares differ by more than chance explains, by a G-test. It demands five standard
// deviations, because a rollout makes thousands of comparisons.
func significant(a, b api.Count) bool {
	logLikelihood := func(c api.Count) float64 {
		if c.Events == 0 || c.Others == 0 {
			return 0
		}
		return float64(c.Events)*math.Log(c.Share()) + float64(c.Others)*math.Log1p(-c.Share())
	}
	return 2*(logLikelihood(a)+logLikelihood(b)-logLikelihood(sum(a, b, 1))) >= 5*5
}

// Describe says what has occurred in which kind, how often, and why. usual may be zero.
func Describe(c, usual api.Count) string {
	var text string
	n, before := fmt.Sprintf("%d of %d", c.Events, c.Events+c.Others), fmt.Sprintf("%d of %d", usual.Events, usual.Events+usual.Others)
	if c.Seconds > 0 {
		n, before = fmt.Sprint(c.Events/c.Seconds), fmt.Sprintf("%.1f", float64(usual.Events)/float64(max(1, usual.Seconds)))
	}
	switch c.Event {
	case api.Errors:
		name, typ, _ := strings.Cut(c.Of, " ")
		text = fmt.Sprintf("%s failed in %s calls", api.Handler{Kind: c.Kind, Name: name, Type: typ}, n)
	case api.Undecodable:
		text = fmt.Sprintf("rooms of kind %s cannot decode %s %ss", c.Kind, n, c.Of)
	case api.Refused:
		text = fmt.Sprintf("%s of kind %s refused %s calls", c.Of, c.Kind, n)
	case api.Kicked:
		text = fmt.Sprintf("rooms of kind %s kicked %s members who left", c.Kind, n)
	case api.Closed:
		text = fmt.Sprintf("%s rooms of kind %s closed, and deleted their state, instead of staying empty", n, c.Kind)
	case api.TransferFailed:
		text = fmt.Sprintf("%s transfers from kind %s to %s failed", n, c.Kind, cmp.Or(c.Of, "an unknown kind"))
	case api.MessageFailed:
		text = fmt.Sprintf("%s messages from kind %s to %s failed", n, c.Kind, cmp.Or(c.Of, "an unknown kind"))
	case api.Misfit:
		text = fmt.Sprintf("%s samples of %s of kind %s do not fit the type", n, c.Of, c.Kind)
	case api.Sent:
		text = fmt.Sprintf("rooms of kind %s send %s messages a second", c.Kind, n)
	case api.Logged:
		text = fmt.Sprintf("rooms of kind %s log %s lines a second", c.Kind, n)
	}
	if usual.Events+usual.Others > 0 {
		text += " (before: " + before + ")"
	}
	if c.Text != "" {
		text += fmt.Sprintf(", most often with %q", c.Text)
	}
	return text
}
