package balance

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
)

const (
	startThreshold = 25 // percent of the mean at which rebalancing starts automatically
	stopThreshold  = 5  // percent of the mean at which it stops
	minImbalance   = 8  // rooms plus members; less is not worth pausing a room unless an operator asks
)

// candidate is a room that may migrate.
type candidate struct {
	directory.Want
	weight int // as in directory.Load: 1 plus its members
}

// move is one step of a plan.
type move struct {
	directory.Want
	to *directory.Node
}

// comparison relates a host's load score to those of its peers.
type comparison struct {
	load, mean int
	deficit    int // largest distance below the mean among hosts that accept rooms
	hosts      int // including this one
}

// above reports whether the host is above the mean, and either it or the least loaded host is more than percent away
// from the mean. The second case covers a new host in a large cluster, where each old host is only slightly above.
// A gap below least does not count.
func (c comparison) above(percent, least int) bool {
	gap := max(c.load-c.mean, c.deficit)
	return c.load > c.mean && c.deficit > 0 && gap >= least && gap*100 > c.mean*percent
}

// view is a snapshot of the hosts that could take this host's rooms.
type view struct {
	comparison
	pressure int // of this host, in percent
	shares   []share
}

// share is the part of this host's excess that one peer may receive.
type share struct {
	node *directory.Node
	left int // in units of that peer's score
}

// compareLoads compares a host with the peers that serve one of its kinds. Its own load is fresher than gossip.
func compareLoads(self directory.NodeID, own directory.Load, hosts []*directory.Node, serves func(string) bool) view {
	v := view{comparison: comparison{load: own.Score(), hosts: 1}, pressure: own.Pressure()}
	var others []*directory.Node
	total := v.load
	for _, n := range hosts {
		if n.ID == self || n.Draining || !slices.ContainsFunc(n.Kinds, serves) {
			continue
		}
		others = append(others, n)
		total += n.Load.Score()
	}
	v.hosts += len(others)
	v.mean = (total + v.hosts/2) / v.hosts
	mine := v.load - v.mean
	if mine <= 0 {
		return v
	}
	excess := mine
	for _, n := range others {
		excess += max(0, n.Load.Score()-v.mean)
	}
	for _, n := range others {
		if deficit := v.mean - n.Load.Score(); deficit > 0 && !n.Load.Full {
			v.deficit = max(v.deficit, deficit)
			v.shares = append(v.shares, share{n, (deficit*mine + excess/2) / excess})
		}
	}
	return v
}

// plan assigns rooms, largest first, to the peer with the largest remaining share, as long as neither host crosses the
// mean.
func (v view) plan(rooms []candidate) (plan []move) {
	budget := v.load - v.mean
	rooms = slices.Clone(rooms)
	slices.SortFunc(rooms, func(x, y candidate) int {
		return cmp.Or(cmp.Compare(y.weight, x.weight), cmp.Compare(x.Room, y.Room))
	})
	shares := slices.Clone(v.shares)
	for _, r := range rooms {
		cost := r.weight * v.pressure / 100
		if cost > budget {
			continue
		}
		var best *share
		for i := range shares {
			s := &shares[i]
			if s.left >= r.weight*s.node.Load.Pressure()/100 && s.node.Takes(r.Want) && (best == nil || s.left > best.left) {
				best = s
			}
		}
		if best == nil {
			continue
		}
		best.left -= r.weight * best.node.Load.Pressure() / 100
		budget -= cost
		plan = append(plan, move{r.Want, best.node})
	}
	return plan
}

// allows reports whether m is still useful: this host is above the mean, and the target is below it and accepts the
// room.
func (v view) allows(m move) bool {
	return v.load > v.mean && slices.ContainsFunc(v.shares,
		func(s share) bool { return s.node.ID == m.to.ID && s.node.Takes(m.Want) })
}

// recentTargets records, for each host that recently received a room, which load report the decision was based on.
// Reports lag behind migrations by seconds or, in large clusters, minutes. Using one twice would overload the target.
type recentTargets map[directory.NodeID]recentTarget

type recentTarget struct {
	reports uint64 // the host's report count after the migration
	until   time.Time
}

// add excludes a host until its next report. The timeout is needed because a host whose load is unchanged sends none.
func (r recentTargets) add(to *directory.Node, now time.Time, timeout time.Duration) {
	r[to.ID] = recentTarget{to.Reports, now.Add(timeout)}
}

// exclude returns v without the hosts whose current report has already been used.
func (r recentTargets) exclude(v view, now time.Time) view {
	maps.DeleteFunc(r, func(_ directory.NodeID, t recentTarget) bool { return !now.Before(t.until) })
	v.shares = slices.DeleteFunc(slices.Clone(v.shares), func(s share) bool {
		t, ok := r[s.node.ID]
		return ok && s.node.Reports <= t.reports
	})
	return v
}

// reportTimeout returns how long a report may take to spread among this many hosts and as many gateways.
func reportTimeout(hosts int) time.Duration { return checkInterval + 2*directory.LoadPace(2*hosts) }
