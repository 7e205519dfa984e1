package clientversion

import (
	"cmp"
	"maps"
	"slices"
)

// MaxCounted is the number of versions that are counted separately. Clients can report any.
const MaxCounted = 20

// These keys of Counts are not valid versions.
const (
	None  = "(none)"
	Other = "(other)"
)

// Counts holds the number of connections by version.
type Counts map[string]int

// Limit keeps None and the MaxCounted most common versions, and counts the rest as Other.
func (c Counts) Limit() {
	versions := slices.DeleteFunc(c.ByCount(), func(v string) bool { return v == None || v == Other })
	for _, v := range versions[min(len(versions), MaxCounted):] {
		c[Other] += c[v]
		delete(c, v)
	}
}

// ByCount returns the versions, the most common first.
func (c Counts) ByCount() []string {
	return slices.SortedFunc(maps.Keys(c), func(a, b string) int { return cmp.Or(c[b]-c[a], cmp.Compare(a, b)) })
}
