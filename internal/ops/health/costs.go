package health

import (
	"cmp"
	"iter"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Room is the recent cost of a live room.
type Room struct {
	Room, Kind string
	TickRate   int // per second, if the room ticks
	Members    int
	Players    int // connected members and spectators
	api.Cost
	OwnLagMS    float64 // what LagMS would be if the room never had to wait for its turn
	Fill        float64 // the size of its last checkpoint as a fraction of the limit; 0 if unknown
	BufferBytes int     // memory that the runtime holds for it, up to a limit
}

// kindSums adds up the rooms of one kind.
type kindSums struct {
	api.KindCost
	ticking int // rooms
}

// kindTable holds the sums of a host's kinds, by name.
type kindTable map[string]*kindSums

func (t kindTable) add(r *Room) {
	k := t[r.Kind]
	if k == nil {
		k = &kindSums{KindCost: api.KindCost{Kind: r.Kind}}
		t[r.Kind] = k
	}
	k.Rooms++
	k.Members, k.Fullest = k.Members+r.Members, max(k.Fullest, r.Members)
	c := &k.Cost
	c.CPU, c.Code, c.StateBytes, c.Sent = c.CPU+r.CPU, c.Code+r.Code, c.StateBytes+r.StateBytes, c.Sent+r.Sent
	c.LagMS += (r.LagMS - c.LagMS) / float64(k.Rooms)
	c.Skipped += (r.Skipped - c.Skipped) / float64(k.Rooms)
	if r.TickMS > 0 {
		k.ticking++
		c.TickMS += (r.TickMS - c.TickMS) / float64(k.ticking)
	}
	if r.CPU > k.CostliestCPU {
		k.Costliest, k.CostliestCPU = r.Room, r.CPU
	}
}

// ByKind adds up the costs of rooms by kind, and sorts the kinds by name.
func ByKind(rooms iter.Seq[*Room]) []api.KindCost {
	t := kindTable{}
	for r := range rooms {
		t.add(r)
	}
	var all []api.KindCost
	for _, k := range t {
		k.Cost, k.CostliestCPU = k.Cost.Rounded(), api.Cost{CPU: k.CostliestCPU}.Rounded().CPU
		all = append(all, k.KindCost)
	}
	slices.SortFunc(all, func(a, b api.KindCost) int { return cmp.Compare(a.Kind, b.Kind) })
	return all
}
