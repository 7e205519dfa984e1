//go:build !linux

package bot

import (
	"io"
	"net"
)

// stampedReader returns c. Receive timestamps are implemented only for Linux.
func stampedReader(c net.Conn, _ *arrival) io.Reader { return c }
