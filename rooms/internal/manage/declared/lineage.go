package declared

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// maxBuilds is how many builds a lineage remembers. A rollback to an older one counts as a new deploy.
const maxBuilds = 64

// A lineage says which fields deploys have removed from a type. The type's versions alone cannot tell that: a build that
// removes the newest field has the same version as one that never had it, and to which the game is rolled back.
type lineage struct {
	Current []string           `json:"current"`           // the fields of the build that has run last
	Builds  []string           `json:"builds"`            // those that have run, the last one last
	Removed map[string]removal `json:"removed,omitempty"` // by path, in lower case
}

// A removal says how a field has left its type.
type removal string

const (
	dropped removal = "dropped"
	renamed removal = "renamed" // or so it looks, because the same deploy has added a field
)

// after returns the lineage once a build with some fields runs. Only a build that has not run before removes fields.
// unseen are the versions, oldest first, that releases before 0.13.0 have recorded since l was written.
func (l lineage) after(build string, fields []string, unseen [][]string) lineage {
	next := lineage{Current: fields, Removed: map[string]removal{}}
	maps.Copy(next.Removed, l.Removed)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", build, fields)) // builds may share a name
	id := fmt.Sprintf("%x", sum[:4])
	if !slices.Contains(l.Builds, id) {
		from := l.Current
		for _, to := range unseen {
			next.deploy(from, to)
			from = to
		}
		next.deploy(from, fields)
	}
	others := slices.DeleteFunc(slices.Clone(l.Builds), func(b string) bool { return b == id })
	next.Builds = append(others[max(0, len(others)+1-maxBuilds):], id)
	return next
}

// deploy notes the fields that one deploy removes, and those within them.
func (l lineage) deploy(from, to []string) {
	how := dropped
	if len(schema.Lacks(from, to)) > 0 {
		how = renamed
	}
	for _, gone := range schema.Lacks(to, from) {
		for _, path := range from {
			if path == gone || strings.HasPrefix(path, gone+schema.PathSeparator) {
				l.Removed[strings.ToLower(path)] = how
			}
		}
	}
}

// removalOf returns how a field, such as ".Lots.Count", has left the type, or "" if no deploy has removed it.
func (l lineage) removalOf(field string) removal {
	for path, how := range l.Removed {
		if strings.EqualFold(schema.PathName(path), field[1:]) {
			return how
		}
	}
	return ""
}
