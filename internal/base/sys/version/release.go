package version

import "fmt"

// Release counts Limpet's releases: that of version 0.N.x is N. Nodes work together if their releases are the same or
// consecutive.
type Release int

// Current is the release of these sources.
const Current Release = 15

// ReleaseOf returns the release of a version such as [Limpet], and reports whether it is one.
func ReleaseOf(version string) (r Release, ok bool) {
	_, err := fmt.Sscanf(version, "0.%d.", &r)
	return r, err == nil
}

// String returns the release as in "0.13".
func (r Release) String() string { return fmt.Sprintf("0.%d", int(r)) }
