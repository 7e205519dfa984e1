package daemon

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
)

// Build describes how a node came to run its build.
type Build struct {
	Name     string    `json:"name"` // as in gossip
	Since    time.Time `json:"since"`
	Previous string    `json:"previous,omitempty"` // empty if unknown
	// New is set if the build has replaced another, unless the node has merely returned to the one before that.
	New bool `json:"new,omitempty"`
	// Inferred is set if the node has only seen Previous on its peers. It may as well be the build that is being rolled out.
	Inferred bool `json:"inferred,omitempty"`
}

// buildAfter returns the Build of a process that starts now. in is nil unless it starts in a handover.
func buildAfter(in *Inheritance, name string, now time.Time) *Build {
	switch {
	case in == nil:
		return &Build{Name: name, Since: now}
	case in.Build.Name == name:
		return in.Build
	}
	undone := in.Build.New && !in.Build.Inferred && in.Build.Previous == name
	return &Build{Name: name, Since: now, Previous: in.Build.Name, New: !undone && !in.RollsBack}
}

// beside returns b for a process that has found another build on its peers.
func (b Build) beside(other string) *Build {
	return &Build{Name: b.Name, Since: b.Since, Previous: other, New: true, Inferred: !b.New}
}

// Build returns the node's build. It is safe for concurrent use.
func (c *Cluster) Build() Build { return *c.build.Load() }

// learnPreviousBuild lets a process that has no predecessor learn from its peers that it is part of a rolling upgrade.
func (c *Cluster) learnPreviousBuild(view *directory.View) {
	b, self := c.Build(), view.Node(c.ID)
	if self == nil || b.Previous != "" || time.Since(b.Since) > discoveryPeriod {
		return
	}
	for _, n := range view.Nodes {
		if n.Role == self.Role && slices.Equal(n.Kinds, self.Kinds) && n.Build != b.Name {
			c.build.Store(b.beside(n.Build))
			return
		}
	}
}
