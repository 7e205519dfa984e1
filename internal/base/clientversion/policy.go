package clientversion

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// Release is what a build says about its clients. Any field may be empty.
type Release struct {
	Current string `json:"current,omitempty"` // the version of its own clients
	Minimum string `json:"minimum,omitempty"` // the oldest version that it accepts
	Page    string `json:"page,omitempty"`    // a hash of its page's files
}

// PageFile is the file in a built page that holds its Release, as JSON.
const PageFile = ".limpet-version"

// NoPage is the Release.Page of a gateway without a PageFile.
const NoPage = "-"

// Check returns an error if r's versions cannot be ordered, or contradict each other.
func (r Release) Check() error {
	for _, v := range []string{r.Current, r.Minimum} {
		if ordered := isWord(v) && Tag(v) != ""; v != "" && !ordered {
			return fmt.Errorf("version %q: want numbers, such as 7, 1.4.0 or v2.0.0-beta.1, in at most %d bytes", v, MaxLen)
		}
	}
	if r.Current != "" && Compare(r.Current, r.Minimum) < 0 {
		return fmt.Errorf("the minimum %s is above the current version %s", r.Minimum, r.Current)
	}
	if r.Page != "" {
		return Check(r.Page)
	}
	return nil
}

// OfBuild completes what a game has declared with the version of its build. Current is then not below Minimum, so a
// build never refuses its own clients.
func (r Release) OfBuild(build string) Release {
	if r.Current == "" {
		r.Current = newer(Tag(build), r.Minimum)
	}
	return r
}

// Policy is how a cluster treats clients. The zero Policy accepts all, and tells them nothing.
type Policy struct {
	// Release has the lowest versions of all hosts and pages. Its Page is set only if no gateway serves another.
	Release
	// Served lists the pages that any gateway serves, in order.
	Served []string
	// AcceptUnknown exempts clients without a version from the minimum.
	AcceptUnknown bool
}

// Agree returns the policy of a cluster whose nodes have announced these releases.
func Agree(hosts, gateways []Release) (p Policy) {
	builds, allKnown := slices.Clone(hosts), true
	for _, g := range gateways {
		switch g.Page {
		case NoPage:
		case "":
			allKnown = false
		default:
			builds, p.Served = append(builds, g), append(p.Served, g.Page)
		}
	}
	slices.Sort(p.Served)
	p.Served = slices.Compact(p.Served)
	if allKnown && len(p.Served) == 1 {
		p.Page = p.Served[0]
	}
	if len(hosts) == 0 { // a page alone does not show that a rollout is complete
		return p
	}
	p.Current, p.Minimum = builds[0].Current, builds[0].Minimum
	for _, b := range builds[1:] {
		p.Current, p.Minimum = older(p.Current, b.Current), older(p.Minimum, b.Minimum)
	}
	return p
}

// Equal reports whether both policies are the same.
func (p Policy) Equal(q Policy) bool {
	return p.Release == q.Release && slices.Equal(p.Served, q.Served) && p.AcceptUnknown == q.AcceptUnknown
}

// upToDate reports whether there is nothing newer for c, whatever its version. Several builds can have the same page.
func (p Policy) upToDate(c Client) bool {
	return c.Version == Tool || slices.Contains(p.Served, c.Page)
}

// Refusal returns the error for a client below the minimum, or nil.
func (p Policy) Refusal(c Client) *wire.Error {
	exempt := p.upToDate(c) || (c.Version == "" && p.AcceptUnknown)
	if exempt || Compare(c.Version, p.Minimum) >= 0 {
		return nil
	}
	return wire.Refuse(wire.CloseOutdated, fmt.Sprintf("update the game: it needs version %s or later, and yours is %s",
		p.Minimum, cmp.Or(c.Version, "older")))
}

// Update returns what c should change to, or zero. A page follows the gateways' page, also to an older one.
func (p Policy) Update(c Client) wire.Update {
	followsPage := c.Page != "" && len(p.Served) > 0
	switch {
	case c.Version == "" || p.upToDate(c):
		return wire.Update{}
	case followsPage && p.Page != "":
		return wire.Update{Current: p.Current, Page: p.Page}
	case !followsPage && Compare(c.Version, p.Current) < 0:
		return wire.Update{Current: p.Current}
	}
	return wire.Update{}
}
