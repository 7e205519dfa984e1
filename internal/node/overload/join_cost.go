package overload

import (
	"math"
	"slices"
)

// loadNoise is the usual error of a sample's load.
const loadNoise = 0.05

// observation relates a load to the players who have caused it.
type observation struct {
	Sample
	players float64 // the mean during the sample
	// The players' increase per interval is between these, because the work for a join may or may not last into the next
	// sample. The higher shows what a join costs, and the lower how much to discount, so both err on the side of fewer players.
	// Joins that only replace others are a lasting cost.
	added, surelyAdded float64
}

// joinCost returns how much of the load each added player has caused only once, as by a TLS handshake and by loading rooms.
// That can be ten times the cost of a second of play, so a rush would make an almost empty server seem full.
//
// It fits load = fixed + a*players + b*added by least squares, and returns b less two standard errors. So it is 0 until the
// observations tell the two costs apart. It ignores inexact ones, because on a saturated CPU, further players seem to cost nothing.
func joinCost(observed [window]observation) float64 {
	all := slices.DeleteFunc(observed[:], func(o observation) bool { return o.Inexact })
	var mean observation
	for _, o := range all {
		mean.players += o.players / float64(len(all))
		mean.added += o.added / float64(len(all))
	}
	var pp, pa, aa, pl, al float64 // sums of the products of players, added and load
	for _, o := range all {
		p, a := o.players-mean.players, o.added-mean.added
		pp, pa, aa, pl, al = pp+p*p, pa+p*a, aa+a*a, pl+p*o.Load, al+a*o.Load
	}
	determinant := pp*aa - pa*pa
	if determinant < 1 {
		return 0
	}
	return max(0, (pp*al-pa*pl)/determinant-2*loadNoise*math.Sqrt(pp/determinant))
}
