package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
)

const (
	crashesFor = 10 * time.Minute
	maxCrashes = 256 // that a gateway reports; the oldest is evicted
)

// Crashes reports hosts that have crashed and come back, which look healthy between crashes. It is not safe for concurrent
// use.
type Crashes struct {
	View  func() *directory.View
	Ended func(directory.NodeID) bool // reports whether a node has shut down gracefully

	hosts []*directory.Node // at the last check
	all   []crash           // oldest first
}

type crash struct {
	node directory.NodeID
	at   time.Time
}

// Check adds the hint, if there is one.
func (c *Crashes) Check(l *Findings) {
	hosts := c.View().Hosts
	present, names := map[directory.NodeID]bool{}, map[string]bool{}
	for _, n := range hosts {
		present[n.ID], names[n.ID.Name()] = true, true
	}
	for _, n := range c.hosts {
		if !present[n.ID] {
			c.all = append(c.all, crash{n.ID, time.Now()})
		}
	}
	c.hosts = hosts
	// A process that is present again was only unreachable.
	c.all = slices.DeleteFunc(c.all, func(k crash) bool { return time.Since(k.at) >= crashesFor || present[k.node] || c.Ended(k.node) })
	c.all = c.all[max(0, len(c.all)-maxCrashes):]
	counts := map[string]int{}
	for _, k := range c.all {
		if names[k.node.Name()] { // otherwise it is reported as a problem
			counts[k.node.Name()]++
		}
	}
	var details []nodeDetail
	for name, n := range counts {
		details = append(details, nodeDetail{text: fmt.Sprintf("%s (%s)", name, plural(n, "time"))})
	}
	if len(details) > 0 {
		slices.SortFunc(details, func(a, b nodeDetail) int { return strings.Compare(a.text, b.text) })
		l.Found(HostsCrashed, detail(details))
	}
}
