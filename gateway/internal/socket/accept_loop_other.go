//go:build !linux

package socket

import "net"

// newLoopListener returns nil: loops need Linux.
func newLoopListener(pacedListener) net.Listener { return nil }
