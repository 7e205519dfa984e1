package judge

import (
	"fmt"
	"math"
	"strings"

	"github.com/limpet-games/limpet/internal/base/callstats"
)

// SeveralPlayers is the smallest count that one or two players cannot cause alone; see callstats.Count.Repeats.
const SeveralPlayers = 3

const (
	minEvents        = 10   // below which nothing fails
	assumedOccasions = 1000 // the weight of a usual share that is taken for granted
)

// handlerFails reports whether only half as many of a handler's calls work as usual. The errors of one or two players count
// only if it has stopped working altogether.
func handlerFails(now, usual callstats.Count) bool {
	if stopped := now.Others == 0 && usual.Share() <= 0.01; !stopped {
		now.Events -= now.Repeats
	}
	return halved(now, usual) && significant(now, usual)
}

// halved reports whether half as many calls work, unless few did before.
func halved(now, usual callstats.Count) bool {
	return usual.Share() <= 0.75 && now.Share() >= (1+usual.Share())/2
}

// neverWorked reports whether all calls of an HTTP route have failed, or all inputs (or joins, and so on) of a kind, although
// the previous process did better or had none.
func neverWorked(t callstats.Topic, all Table, inherited callstats.Count) bool {
	handler, _, _ := strings.Cut(t.Of, " ")
	for other, c := range all {
		isSibling := other == t || (t.Kind != "" && other.Kind == t.Kind && other.Event == t.Event && strings.HasPrefix(other.Of, handler))
		if isSibling && c.Others > 0 {
			return false
		}
	}
	return halved(all[t], inherited) && significant(all[t], forGranted(inherited))
}

// decodingFails reports whether a fifth more of the players' data is undecodable than twice the inherited share.
func decodingFails(now, inherited callstats.Count) bool {
	now.Events -= now.Repeats
	rose := now.Share() > 2*inherited.Share()+0.2 || halved(now, inherited)
	return rose && significant(now, forGranted(inherited))
}

// forGranted gives weight to a short or missing baseline.
func forGranted(c callstats.Count) callstats.Count {
	if c.Events+c.Others < assumedOccasions {
		c.Events = int64(c.Share() * assumedOccasions)
		c.Others = assumedOccasions - c.Events
	}
	return c
}

// significant reports whether two shares differ by more than chance explains, by a G-test. It demands five standard
// deviations, because a host makes thousands of comparisons.
func significant(now, usual callstats.Count) bool {
	logLikelihood := func(c callstats.Count) float64 {
		if c.Events == 0 || c.Others == 0 {
			return 0
		}
		return float64(c.Events)*math.Log(c.Share()) + float64(c.Others)*math.Log1p(-c.Share())
	}
	return now.Events >= minEvents && 2*(logLikelihood(now)+logLikelihood(usual)-logLikelihood(sum(now, usual, 1))) >= 5*5
}

// Describe says how often a handler has failed or could not be called, and why. usual may be zero.
func Describe(c, usual callstats.Count) string {
	text := fmt.Sprintf("rooms of kind %s cannot decode %d of %d %ss", c.Kind, c.Events, c.Events+c.Others, c.Of)
	if c.Event == callstats.Errors {
		name, typ, _ := strings.Cut(c.Of, " ")
		text = fmt.Sprintf("%s failed in %d of %d calls", callstats.Handler{Kind: c.Kind, Name: name, Type: typ}, c.Events, c.Events+c.Others)
	}
	if usual.Events+usual.Others > 0 {
		text += fmt.Sprintf(" (before: %d of %d)", usual.Events, usual.Events+usual.Others)
	}
	if c.Text != "" {
		text += fmt.Sprintf(", most often with %q", c.Text)
	}
	return text
}
