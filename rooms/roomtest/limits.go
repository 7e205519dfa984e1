package roomtest

import (
	"fmt"
	"os"
	"strconv"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file checks the limits that a store or a gateway enforces. The room itself enforces the others.

// measureEvery is the least number of events between two measurements of a state.
const measureEvery = 64

// stateSize tracks the size of a room's encoded state.
type stateSize struct {
	bytes    int  // at the last measurement
	events   int  // since then
	weighed  int  // its bytes when checkFullSize last read it
	warned   bool // of its full size
	reported bool // as too large
}

// watchSize measures the state now and then: a host saves it periodically, even if the test never does.
func (rt *Room) watchSize() {
	rt.t.Helper()
	rt.size.events++
	if rt.size.events%rt.stride() == 0 {
		rt.checkRestorable(rt.actor.Encoder().CheckAliases)
	}
	if rt.size.events >= max(measureEvery, rt.stride()) {
		rt.measure()
	}
}

const (
	// smallState is the size up to which a state is checked after every event.
	smallState = 8 << 10
	// bytesPerEvent is how much of a larger state one check may read per event, on average.
	bytesPerEvent = 64
)

// stride returns the number of events between two checks that read the whole state. It grows with the state, so that
// a test that fills a list takes linear time.
func (rt *Room) stride() int {
	if rt.size.bytes <= smallState {
		return 1
	}
	return rt.size.bytes / bytesPerEvent
}

// measure updates the size of the state, and checks it.
func (rt *Room) measure() {
	rt.t.Helper()
	if rt.actor == nil { // it has rejected its settings
		return
	}
	rt.size.events = 0
	rt.checkRestorable(rt.actor.Game().CheckEncoding)
	rt.checkRestorable(rt.actor.Encoder().CheckAliases)
	if state, ok := encodeState(rt.Handler()); ok {
		rt.size.bytes = len(state.cbor)
		rt.checkStorable(state.cbor, 0)
		rt.checkFullSize(len(state.cbor))
	}
}

// checkCheckpoint checks the size of a checkpoint's body. As on a host, pending messages and tasks do not count.
func (rt *Room) checkCheckpoint(body []byte) {
	rt.t.Helper()
	pending := rt.actor.Mail().Status().Bytes + rt.actor.Ending().MissedBytes()
	if rt.actor.WaitingTasks() > 0 {
		pending += rooms.MaxTaskBytes
	}
	rt.checkStorable(body, pending)
}

// checkpointVariable is the variable for a host's --checkpoint-bytes.
const checkpointVariable = "LIMPET_CHECKPOINT_BYTES"

// checkpointLimit returns the size of the largest checkpoint that a host with the test's environment would store.
func checkpointLimit() int {
	n, err := strconv.Atoi(os.Getenv(checkpointVariable))
	if err != nil { // a finding names the limit that was used
		return snapshot.HostMaxBytes
	}
	return min(n, 16<<20)
}

// checkStorable reports if a store would reject data, which may exceed the limit by extra bytes.
func (rt *Room) checkStorable(data []byte, extra int) {
	rt.t.Helper()
	limit := checkpointLimit() + extra
	if len(data) <= limit || rt.size.reported || rt.kind.Durability.Interval() == 0 {
		return
	}
	stored, err := snapshot.AppendEncoded(nil, snapshot.Header{Kind: rt.kind.Name}, data)
	if err == nil && len(stored) > limit {
		err = fmt.Errorf("its checkpoint has %d bytes after compression, and the limit is %d", len(stored), limit)
	}
	if err != nil {
		rt.size.reported = true
		rt.w.observer.exceeded(rt, fmt.Sprintf("a host would not save %s: %v\n"+
			"Limit the state's lists, or move them to other rooms.", rt.ID(), err))
	}
}

// checkJoin reports if a gateway would reject a player's join.
func (p *Player) checkJoin() {
	p.rt.t.Helper()
	claims, _, _ := peer.CutClient(p.claims)
	for _, part := range []struct {
		name        string
		size, limit int
	}{
		{"data", len(p.data), wire.MaxJoinData},
		{"user name", len(p.user), wire.MaxUserLen},
		{"claims", len(claims), peer.MaxClaims},
	} {
		if part.size > part.limit {
			p.rt.w.observer.exceeded(p.rt, fmt.Sprintf("a gateway would reject a join of %s: it has %d bytes of %s, and the limit is %d",
				p.rt.ID(), part.size, part.name, part.limit))
		}
	}
}
