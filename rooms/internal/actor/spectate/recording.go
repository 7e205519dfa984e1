package spectate

import (
	"bytes"
	"math/bits"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/wire"
)

const (
	// maxFeedBytes limits what waits for the delay. A full feed records nothing
	// until half of it has been played, which leaves a gap.
	maxFeedBytes = 64 << 20
	itemCost     = 96

	// A keyframe follows once the deltas since the last one are as large as it,
	// within these limits. A new spectator gets both, as one state.
	minKeyframeDistance = 4 << 10
	maxKeyframeDistance = 1 << 20

	// spectatorKey selects the spectators' entry of an Own. Unlike 0, or the
	// highest numbers, no game uses it for a computer player.
	spectatorKey = 0xd1b54a32d192ed03
)

// recording holds what spectators may see, for the kind's delay.
type recording struct {
	room  Room
	delay time.Duration
	reach float64
	on    bool
	lost  bool // it has overflowed, and the gap is not recorded yet

	items []item
	batch []item // the current batch's messages, which follow its state
	bytes int    // the cost of both
	gaps  uint64

	started    bool // deltas can follow the last recorded state
	toKeyframe int  // bytes of deltas until the next one
	version    wire.Version
	view       statesync.Member
}

// item is a message, a state or a gap. It is part of the migration format.
type item struct {
	_       struct{} `cbor:",toarray"`
	At      int64    // when it was recorded, in Unix nanoseconds
	Type    wire.Type
	Key     uint32
	Version wire.Version
	// Data is a message's payload or a state's delta. A state has no delta if it
	// does not follow from the previous one.
	Data     []byte
	Keyframe []byte // the whole state, or nil
	But      viewer `cbor:"-"` // from whom a message is kept, or 0; see Packed.ItemsBut
}

// typeGap is the type of an item that stands for lost ones.
const typeGap wire.Type = 0

func (it *item) cost() int { return itemCost + len(it.Data) + len(it.Keyframe) }

// records reports whether the room's output is being recorded. That of a replay
// is not: spectators may have seen it.
func (r *recording) records() bool {
	_, announced := r.room.Announced()
	return r.on && !r.lost && !r.room.Replaying() && !announced
}

func (r *recording) needsKeyframe() bool { return r.records() && !r.started }

// addState records the result of a comparison, which may have failed.
func (r *recording) addState(s *statesync.Shadow, version wire.Version, compared bool) {
	if !r.records() || r.started && !compared {
		return
	}
	follows := r.started && !s.Renewed()
	keyframe := !follows || len(s.Changes()) >= r.toKeyframe
	if keyframe {
		r.view.Forget()
	}
	alone := s.AppendAlone(nil, &r.view, statesync.Eye{Reach: r.reach})
	it := item{Type: wire.TypeState, Version: max(r.version, version)}
	if follows {
		if it.Data = slices.Concat(alone, s.Changes()); len(it.Data) == 0 {
			return
		}
		r.toKeyframe -= len(it.Data)
	}
	if keyframe {
		whole := s.Whole()
		if whole == nil { // no comparison has succeeded, but messages must not wait for one
			whole = s.Blank()
		}
		it.Keyframe = slices.Concat(alone, whole)
		r.toKeyframe = min(max(len(it.Keyframe), minKeyframeDistance), maxKeyframeDistance)
	}
	r.started, r.version = true, it.Version
	r.add(&r.items, it)
}

func (r *recording) add(list *[]item, it item) {
	if r.bytes+it.cost() <= maxFeedBytes {
		it.At = r.room.Wall().UnixNano()
		*list, r.bytes = append(*list, it), r.bytes+it.cost()
		return
	}
	for i := range r.batch { // they must not arrive without their state
		r.bytes -= r.batch[i].cost()
	}
	r.batch, r.lost = nil, true
	if r.gaps++; bits.OnesCount64(r.gaps) == 1 {
		r.room.Log().Error("spectators will miss a part: the room sends too much for its SpectatorDelay", "limit", maxFeedBytes, "gaps", r.gaps)
	}
}

// endBatch queues the batch's messages behind its state.
func (r *recording) endBatch() {
	r.items = append(r.items, r.batch...)
	clear(r.batch)
	r.batch = r.batch[:0]
}

// resume records the gap of an overflow, once there is space again.
func (r *recording) resume() {
	if r.lost && r.bytes <= maxFeedBytes/2 {
		r.lost, r.started = false, false
		r.add(&r.items, item{Type: typeGap})
	}
}

// next returns when the oldest item has passed the delay, or zero.
func (r *recording) next() time.Time {
	if len(r.items) == 0 {
		return time.Time{}
	}
	return time.Unix(0, r.items[0].At).Add(r.delay)
}

// take removes the oldest item.
func (r *recording) take() item {
	it := r.items[0]
	r.items[0], r.items, r.bytes = item{}, r.items[1:], r.bytes-it.cost()
	return it
}

// Records reports whether the feed needs the room's state updates.
func (f *Feed) Records() bool { return f.rec.records() }

// NeedsKeyframe reports whether the feed needs a call of AddState, even if nothing has changed.
func (f *Feed) NeedsKeyframe() bool { return f.rec.needsKeyframe() }

// Crowded returns the fault of a Near whose rows have not all fit into the last state that was added, if there is one.
func (f *Feed) Crowded() (statesync.Fault, bool) { return f.rec.view.Crowded() }

// AddState records the result of a comparison, which may have failed.
func (f *Feed) AddState(s *statesync.Shadow, version wire.Version, compared bool) {
	f.rec.addState(s, version, compared)
}

// Backdate records the state of a restored room as of when it was saved, so that
// spectators do not wait for the delay a second time. update must call AddState.
func (f *Feed) Backdate(age time.Duration, update func()) {
	r := &f.rec
	if !r.needsKeyframe() {
		return
	}
	update()
	if age = min(age, r.delay); len(r.items) == 1 && age > 0 {
		r.items[0].At -= int64(age)
		r.items[0].Version -= min(wire.Version(age.Milliseconds()), r.items[0].Version-1)
	}
}

// AddMessage records a message to everybody but one user, which may be "".
func (f *Feed) AddMessage(typ wire.Type, key uint32, payload []byte, but string) {
	if r := &f.rec; r.records() {
		r.add(&r.batch, item{Type: typ, Key: key, Data: bytes.Clone(payload), But: viewerOf(but)})
	}
}
