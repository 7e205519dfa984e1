package simnet

import "time"

// segmentSize is the number of bytes that pass a bottleneck together.
const segmentSize = 1448

// bottleneck is a slow link that all streams to one IP address share.
type bottleneck struct {
	rate int       // bytes per second
	free time.Time // when it has carried all that is queued
}

// SetRateTo limits the bytes per second that streams carry to an IP address; 0 removes the limit. The rest waits in the
// streams' buffers, as it would behind a proxy. Bytes that have been written keep their time of arrival.
func (n *Network) SetRateTo(ip string, rate int) {
	n.update(func() {
		if rate == 0 {
			delete(n.narrow, ip)
		} else {
			n.narrow[ip] = bottleneck{rate, n.narrow[ip].free}
		}
	})
}

// sendLocked returns how many of size bytes form the next segment, and when that arrives.
func (c *conn) sendLocked(size int) (int, time.Time) {
	n := c.proc.net
	b, ok := n.narrow[c.peerIP]
	if !ok {
		return size, c.arrivalLocked()
	}
	size = min(size, segmentSize)
	if now := time.Now(); b.free.Before(now) {
		b.free = now
	}
	b.free = b.free.Add(time.Duration(size) * time.Second / time.Duration(b.rate))
	n.narrow[c.peerIP] = b
	return size, b.free.Add(n.streamDelayLocked(c.proc.ip, c.peerIP))
}
