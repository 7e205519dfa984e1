package link

import "github.com/limpet-games/limpet/internal/base/sys/socket"

// batchConn is a link's socket, below TLS. It ends the reader's batch before a read that may block. Above TLS, that
// would happen after every record, and a reader that is behind would handle records one by one and never catch up.
type batchConn struct {
	spillConn
	most int // see Mesh.BatchUpTo

	// Owned by the reader.
	end   func() // ends a batch; nil during the handshake
	more  bool   // the last read filled its buffer
	taken int    // bytes read in this batch
}

// Read implements net.Conn.
func (c *batchConn) Read(p []byte) (n int, err error) {
	if c.more && c.taken < c.most {
		n, err = socket.ReadArrived(c.Conn, p)
	}
	if n == 0 && err == nil {
		if c.taken = 0; c.end != nil {
			c.end()
		}
		n, err = c.Conn.Read(p)
	}
	c.more, c.taken = n == len(p), c.taken+n
	return n, err
}

// endBatch flushes the responses that the reader has queued, and calls the OnBatch functions.
func (l *Link) endBatch() {
	if l.repliesQueued {
		l.repliesQueued = false
		l.Flush()
	}
	for _, h := range l.mesh.onBatch {
		h(l)
	}
}
