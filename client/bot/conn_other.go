//go:build !linux

package bot

import (
	"io"
	"net"
)

// stampedReader returns c: only Linux has receive timestamps for TCP.
func stampedReader(c net.Conn, _ *arrival) io.Reader { return c }
