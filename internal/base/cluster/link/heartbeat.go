package link

import (
	"encoding/binary"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
)

// The heartbeats of processes that use the store carry the store's time, so that all processes share one clock.

// Clock returns the clock that the cluster's processes share.
func (m *Mesh) Clock() *clock.Clock { return m.clock }

// ping sends a heartbeat.
func (l *Link) ping() {
	var body [8]byte
	if at, ok := l.mesh.clock.Tells(time.Now()); ok {
		binary.BigEndian.PutUint64(body[:], uint64(at.UnixNano()))
		l.Send(kindPing, body[:], nil)
		return
	}
	l.Send(kindPing, nil, nil)
}

// handlePing handles a heartbeat.
func (l *Link) handlePing(body []byte) {
	if len(body) >= 8 {
		l.mesh.clock.Heard(time.Now(), time.Unix(0, int64(binary.BigEndian.Uint64(body))))
	}
}
