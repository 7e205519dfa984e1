//go:build !replay

package replay

import "testing"

// Enabled reports whether this binary was built with the overlay.
const Enabled = false

func start(*testing.T, Schedule) (stop func()) { return func() {} }
