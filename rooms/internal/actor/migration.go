package actor

import (
	"fmt"
	"math"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/spectate"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// migrationFormat is the version of migrationState's encoding.
const migrationFormat = 1

// followTimeout is how long members have to follow a migration before they
// count as disconnected.
const followTimeout = 3 * time.Second

// migrationState is what a live migration transfers in addition to the
// checkpoint. The checkpoint of a journaled room already has most of it.
type migrationState struct {
	Format  int              `cbor:"0,keyasint"`
	Base    stream.Origin    `cbor:"1,keyasint"`
	Past    stream.Lineage   `cbor:"2,keyasint,omitempty"`
	Floor   wire.Seq         `cbor:"3,keyasint"`
	Log     []stream.Message `cbor:"4,keyasint,omitempty"`
	Away    []packedAway     `cbor:"5,keyasint,omitempty"`  // in order of disconnection
	Tick    int64            `cbor:"6,keyasint,omitempty"`  // time of the next tick, in Unix nanoseconds
	Skipped int64            `cbor:"7,keyasint,omitempty"`  // ticks skipped before that one
	Claims  []packedClaims   `cbor:"8,keyasint,omitempty"`  // of the members that have any
	Behind  []packedBehind   `cbor:"9,keyasint,omitempty"`  // members with inputs that are not yet durable
	Now     int64            `cbor:"10,keyasint,omitempty"` // room time, in Unix nanoseconds

	Spectators *spectate.Packed `cbor:"80,keyasint,omitempty"`
	Syncs      syncHistory      `cbor:"81,keyasint,omitempty"`
}

type packedBehind struct {
	_       struct{} `cbor:",toarray"`
	ID      wire.MemberID
	Durable wire.Input
}

type packedAway struct {
	_   struct{} `cbor:",toarray"`
	ID  wire.MemberID
	For int64 // nanoseconds
}

type packedClaims struct {
	_      struct{} `cbor:",toarray"`
	ID     wire.MemberID
	Claims []byte
}

// Pack returns the state that accompanies a checkpoint in a live migration: the
// resume log, the connected members, and the positions from which the next
// instance continues. It does not modify the room, which can keep running if
// the migration fails.
func (r *Room) Pack(now time.Time) ([]byte, error) { return r.pack(now, math.MaxInt, true) }

// PackUnsaved is like Pack, for a checkpoint that is not written to the store.
// It also records which inputs are not yet durable, and includes only the
// newest logBytes of the resume log.
func (r *Room) PackUnsaved(now time.Time, logBytes int) ([]byte, error) {
	return r.pack(now, logBytes, false)
}

func (r *Room) pack(now time.Time, logBytes int, saved bool) ([]byte, error) {
	if r.failure != nil {
		return nil, r.failure
	}
	at := r.Clock(now)
	b := migrationState{Format: migrationFormat, Base: r.base, Floor: r.seq, Now: at.UnixNano()}
	if !r.cfg.Kind.Durability.Journaled() {
		r.packLive(&b, at, logBytes)
	}
	if r.feed != nil {
		b.Spectators = r.feed.Pack(r.roomTime(now), logBytes-r.out.log.Bytes()) // at can be ahead after a replay
	}
	for _, m := range r.order {
		if !saved && !m.gone && m.durable < m.applied {
			b.Behind = append(b.Behind, packedBehind{ID: m.id, Durable: m.durable})
		}
	}
	out, err := encMode.Marshal(b)
	if err != nil {
		return nil, fmt.Errorf("pack room %s: %w", r.cfg.Room, err)
	}
	return out, nil
}

func (r *Room) packLive(b *migrationState, now time.Time, logBytes int) {
	skip := r.out.log.Beyond(logBytes)
	b.Floor, b.Tick, b.Skipped = r.out.log.Floor()+wire.Seq(skip), r.ticks.due.UnixNano(), r.ticks.left
	b.Past, b.Syncs = r.lineage.past.With(r.lineage.epoch, r.seq), r.syncs
	for seq := b.Floor + 1; seq <= r.out.log.Last(); seq++ {
		b.Log = append(b.Log, r.out.log.Get(seq))
	}
	for a := r.away.first; a != nil; a = a.next {
		b.Away = append(b.Away, packedAway{ID: a.member.id, For: int64(now.Sub(a.since))})
	}
	for _, m := range r.order {
		if !m.gone && len(m.identity.claims) > 0 {
			b.Claims = append(b.Claims, packedClaims{ID: m.id, Claims: m.identity.claims})
		}
	}
}

// unpack loads the result of Pack, after the checkpoint from the same moment
// has been restored.
func (r *Room) unpack(p []byte) error {
	var b migrationState
	if err := decMode.Unmarshal(p, &b); err != nil {
		return err
	}
	if b.Format != migrationFormat {
		return fmt.Errorf("migration state has format %d: this build reads %d", b.Format, migrationFormat)
	}
	for _, u := range b.Behind {
		if m := r.members[u.ID]; m != nil {
			m.durable = min(m.durable, u.Durable)
		}
	}
	r.base = b.Base
	if r.origin == moved && b.Tick != 0 {
		r.ticks.due, r.ticks.left = time.Unix(0, b.Tick), max(0, b.Skipped)
	}
	if b.Now != 0 {
		r.continueClock(time.Unix(0, b.Now))
	}
	if r.feed != nil {
		r.feed.Unpack(b.Spectators)
	}
	if r.origin == movedWithJournal { // the checkpoint had the rest
		return nil
	}
	if b.Floor > r.seq || r.seq-b.Floor != wire.Seq(len(b.Log)) {
		return fmt.Errorf("resume log of %d messages from %d: want it to end at %d", len(b.Log), b.Floor, r.seq)
	}
	r.lineage.past = b.Past.Trimmed()
	if err := r.unpackLog(&b); err != nil {
		return err
	}
	r.unpackMembers(&b)
	return nil
}

func (r *Room) unpackLog(b *migrationState) error {
	r.out.log.Reset(b.Floor)
	r.syncs = b.Syncs
	for _, e := range b.Log {
		if e.Audience > peer.ToAllBut || e.Named < 0 || e.Named > len(e.Record)/8 {
			return fmt.Errorf("resume log: %d members listed in %d bytes, audience %d", e.Named, len(e.Record), e.Audience)
		}
		r.out.log.Add(e.Audience, e.Listed(), e.Payload())
	}
	return nil
}

// unpackMembers reconnects the members whose gateways are about to follow the
// migration. The restore marked all members as disconnected; only those that
// were disconnected before the migration stay that way.
func (r *Room) unpackMembers(b *migrationState) {
	dropped := make(map[*member]bool, len(b.Away))
	for _, a := range b.Away {
		m := r.members[a.ID]
		if m == nil || !r.away.has(m) {
			continue
		}
		r.away.remove(m)
		r.away.add(m, r.now.Add(-min(time.Duration(max(a.For, 0)), r.cfg.Kind.Grace)))
		dropped[m] = true
	}
	for _, m := range r.order {
		if r.away.has(m) && !dropped[m] {
			r.away.remove(m)
			r.bind(m, discardPort{})
		}
	}
	r.restoreClaims(b.Claims)
}

func (r *Room) restoreClaims(list []packedClaims) {
	for _, c := range list {
		if m := r.members[c.ID]; m != nil {
			m.identity = m.identity.withClaims(c.Claims)
		}
	}
}

// continueMoved resumes a journaled room after a live migration, which leaves
// nothing to replay.
func (r *Room) continueMoved(now time.Time) error {
	r.commit.SetJournaling(r.cfg.Kind.Durability.Journaled()) // this build may have removed the journal
	r.startClock(now)
	if r.outages().startsPaused() {
		r.outages().continuePaused()
		r.resume(rooms.Start{Why: rooms.Moved})
		r.outages().beginWait()
		return r.failure
	}
	r.record(Entry{Kind: EntryMoved, Epoch: r.cfg.Epoch})
	r.succeedEpoch(r.cfg.Epoch)
	r.outages().awaitFollowers()
	r.resume(rooms.Start{Why: rooms.Moved})
	return r.failure
}

// ReadyToMove asks the handler whether the room is ready to migrate. left is
// how much longer it may delay. It returns true if the handler is not a
// rooms.Drainer or cannot be called.
func (r *Room) ReadyToMove(now time.Time, left time.Duration) (ready bool) {
	d, asks := r.game.handler.(rooms.Drainer)
	if !asks || !r.beginEvent(now) || !r.runs() {
		return true
	}
	ready = true // if the call is skipped
	r.call(callOf(callDrain, 0, "", 0), "", func() {
		ready = false
		ready = d.Drain(r, left)
	})
	return ready
}

// AwaitsCheckpoint reports whether a kick, a close, a response or a function of Durable is
// waiting for a checkpoint. Pack does not include that pending work.
func (r *Room) AwaitsCheckpoint() bool {
	return r.commit.Checkpointed() && (r.commit.Urgent() || len(r.held)+len(r.barriers)+r.responses.waiting() > 0)
}

// Touch marks the room dirty. The host calls it when the result of Encode was
// not stored.
func (r *Room) Touch() { r.commit.Changed() }
