//go:build !linux

package socket

import "errors"

// ring is implemented only on Linux.
type ring struct{}

func newRing() (*ring, error) { return nil, errors.ErrUnsupported }

func (*ring) run(operation, []Transfer) int { return 0 }
func (*ring) close()                        {}

// Filtered reports whether a seccomp filter applies to the process.
func Filtered() bool { return false }
