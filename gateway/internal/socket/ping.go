package socket

import "github.com/limpet-games/limpet/gateway/internal/ws"

// typeAlive is the type of an empty keepalive frame. Clients ignore it, like all unknown types.
const typeAlive = 0xff

// ping is sent to an idle client once per second until it responds. It has two parts. Browsers answer the WebSocket
// ping automatically, even in a background tab whose timers run once a minute. Scripts cannot see pings, so the
// keepalive frame keeps them from mistaking a throttled timer for a dead connection.
var ping = func() *Frame {
	f := newFrame(0)
	f.b = append(ws.AppendHeader(ws.AppendHeader(f.b, ws.Ping, 0), ws.Binary, 1), typeAlive)
	return f
}()

// Ping pings the connections that were added to the batch, and flushes it. The frames are queued only now, because output
// that follows one waits for its flush.
func (b *Batch) Ping() {
	for _, c := range b.conns {
		ping.retain()
		c.Put(ping)
	}
	b.Flush()
}

// probe is an empty WebSocket ping.
var probe = func() *Frame {
	f := newFrame(0)
	f.b = ws.AppendHeader(f.b, ws.Ping, 0)
	return f
}()

// Probe queues a WebSocket ping behind a connection's output, and reports whether it fit. Handler.Ponged gets the response.
func (b *Batch) Probe(c *Conn) bool {
	first, over := c.Out.put(probe)
	if first {
		b.Add(c)
	}
	return !over
}
