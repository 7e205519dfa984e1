//go:build unix

package socket

import "syscall"

var (
	refused = []error{syscall.ECONNREFUSED}
	reset   = []error{syscall.ECONNRESET, syscall.EPIPE}
	inUse   = []error{syscall.EADDRINUSE}
)
