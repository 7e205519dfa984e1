package actor

import (
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/spectate"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Versions of the checkpoint format. A room with pending tasks or transfers is
// saved as tasksFormat, so that builds without those features reject the
// checkpoint instead of dropping them. Likewise, extendedFormat is for the
// features that builds with tasksFormat lack, such as messages.
const (
	checkpointFormat = 1
	tasksFormat      = 2
	extendedFormat   = 3
)

// decodeCheckpoint decodes a body in any of these formats.
func decodeCheckpoint(body []byte) (*saved, error) {
	s := new(saved)
	if err := decMode.Unmarshal(body, s); err != nil {
		return nil, err
	}
	if s.Format < checkpointFormat || s.Format > extendedFormat {
		return nil, fmt.Errorf("unsupported format %d: this build reads %d to %d", s.Format, checkpointFormat, extendedFormat)
	}
	return s, s.flagAlarms()
}

// maxSeq limits a restored sequence number, so that incrementing it cannot
// overflow.
const maxSeq wire.Seq = 1 << 60

// saved is the body of a checkpoint, encoded as CBOR.
type saved struct {
	Format   int               `cbor:"0,keyasint"`
	Epoch    wire.Epoch        `cbor:"1,keyasint"`
	Seq      wire.Seq          `cbor:"2,keyasint"`
	Members  []savedMember     `cbor:"3,keyasint,omitempty"` // written by appendMembers
	Rand     []byte            `cbor:"4,keyasint"`
	Timers   []timer           `cbor:"5,keyasint,omitempty"`
	Labels   map[string]string `cbor:"6,keyasint,omitempty"`
	Locked   bool              `cbor:"7,keyasint,omitempty"`
	Closed   bool              `cbor:"8,keyasint,omitempty"`
	Reason   string            `cbor:"9,keyasint,omitempty"`
	Kicked   []kickedID        `cbor:"10,keyasint,omitempty"`
	Departed []departedID      `cbor:"11,keyasint,omitempty"`
	Poison   []savedPoison     `cbor:"12,keyasint,omitempty"`
	State    rawState          `cbor:"13,keyasint,omitzero"`
	Marks    *codec.Marks      `cbor:"21,keyasint,omitempty"` // for State; nil in checkpoints of older builds
	Private  bool              `cbor:"18,keyasint,omitempty"`
	Seats    []savedSeat       `cbor:"19,keyasint,omitempty"`
	Stopped  bool              `cbor:"20,keyasint,omitempty"` // the room stopped cleanly: this is the end of its epoch
	Commands []Receipt         `cbor:"22,keyasint,omitempty"`
	Answers  []response        `cbor:"26,keyasint,omitempty"`
	Tasks    *task.List        `cbor:"23,keyasint,omitempty"`
	Messages *mail.Saved       `cbor:"49,keyasint,omitempty"`
	Deferred []deferral        `cbor:"50,keyasint,omitempty"`
	Replies  replyShapes       `cbor:"90,keyasint,omitempty"`

	Alarms       []int `cbor:"60,keyasint,omitempty"` // indexes of Timers
	RemovedAlarm int64 `cbor:"61,keyasint,omitempty"` // due time of an alarm that the previous checkpoint may have

	Seating savedSeating     `cbor:"130,keyasint,omitzero"`
	Sequel  *spectate.Sequel `cbor:"131,keyasint,omitempty"`

	RunsUntil instant `cbor:"132,keyasint,omitempty"` // see empty.go
	Joins     []byte  `cbor:"137,keyasint,omitempty"` // see appendJoins

	PastUsers []pastUser `cbor:"133,keyasint,omitempty"`

	RTTs []savedRTT `cbor:"80,keyasint,omitempty"`

	Failed   *failed.Saved `cbor:"92,keyasint,omitempty"`
	Writer   *savedWriter  `cbor:"91,keyasint,omitempty"`
	Remains  *remains      `cbor:"110,keyasint,omitempty"`
	TaskKeys task.Keys     `cbor:"93,keyasint,omitempty"`

	Presence savedPresence `cbor:"120,keyasint,omitzero"`

	Newer   *newerState `cbor:"140,keyasint,omitempty"`
	Aliases string      `cbor:"141,keyasint,omitempty"` // see state_aliases.go

	transfer.Saved

	// Journaled kinds only.
	Live    *savedLive     `cbor:"14,keyasint,omitempty"`
	Lineage stream.Lineage `cbor:"15,keyasint,omitempty"`
	Log     []savedLog     `cbor:"16,keyasint,omitempty"`
	Now     int64          `cbor:"17,keyasint,omitempty"` // written by appendRuntime
	Syncs   syncHistory    `cbor:"81,keyasint,omitempty"`
	Claims  []packedClaims `cbor:"94,keyasint,omitempty"` // of Live.Away

	spare spare
}

// require makes builds that cannot read the given format reject the checkpoint.
func (s *saved) require(format int) { s.Format = max(s.Format, format) }

type savedMember struct {
	_        struct{} `cbor:",toarray"`
	ID       wire.MemberID
	User     string
	Gen      wire.Generation
	Proved   wire.Generation
	Instance []byte
	Applied  wire.Input
	Count    uint64
	Joined   wire.Seq
}

// savedLive is the runtime state from which a journal continues.
type savedLive struct {
	_         struct{} `cbor:",toarray"`
	Ticks     uint64
	Reserved  uint64
	Due       int64
	Left      int64
	Connected []wire.MemberID
	Away      []savedAway // in order of disconnection
	Claims    [][]byte    // of the connected members
}

type savedAway struct {
	_     struct{} `cbor:",toarray"`
	ID    wire.MemberID
	Since int64
}

type savedLog struct {
	_       struct{} `cbor:",toarray"`
	Aud     peer.Audience
	Listed  []wire.MemberID
	Payload []byte
}

type savedPoison struct {
	_        struct{} `cbor:",toarray"`
	Member   wire.MemberID
	Instance []byte
	N        wire.Input
}

var encMode, decMode = codec.Encoding, codec.Decoding

// fill sets all fields of s except the state, the members and the resume log.
func (r *Room) fill(s *saved) {
	r.responses.expire(r.now, r.cfg.Kind.Grace, r.transfers.out.Has)
	*s = saved{
		Format: checkpointFormat, Epoch: r.cfg.Epoch, Seq: r.seq,
		spare: s.spare, Rand: s.Rand, Labels: r.labels, Locked: r.locked, Private: r.private, Seating: r.seating.get(),
		Closed: r.ending.on, Reason: r.closeReason(), Seats: r.seats(), Stopped: r.stopped, Remains: r.remains,
		Timers: r.timers, Kicked: r.kicked, Departed: r.departed, PastUsers: r.pastUsers(), Answers: r.responses.all(),
	}
	s.Rand, _ = r.source.AppendBinary(s.Rand) // never fails
	s.spare.joins = r.appendJoins(s.spare.joins[:0])
	s.Joins = s.spare.joins
	for _, p := range r.poison {
		s.Poison = append(s.Poison, savedPoison{Member: p.Member, Instance: p.Instance[:], N: p.N})
	}
	if r.cfg.Kind.Durability.Journaled() {
		r.saveLive(s)
	}
	r.eachPart(usedParts, func(p part) { p.save(s) })
}

// savedLog returns the last n messages of the resume log.
func (r *Room) savedLog(n int) []savedLog {
	log := make([]savedLog, n)
	for i := range log {
		e := r.out.log.Get(r.out.log.Last() - wire.Seq(n-1-i))
		log[i] = savedLog{Aud: e.Audience, Listed: e.Listed(), Payload: e.Payload()}
	}
	return log
}

// saveLive adds what the next instance of a journaled room needs to continue
// and to resume its members.
func (r *Room) saveLive(s *saved) {
	s.Lineage, s.Syncs = r.lineage.past, r.syncs
	if r.stopped {
		return
	}
	l := &s.spare.live
	l.Ticks, l.Reserved, l.Due, l.Left = r.ticks.run, max(r.journal.reserved, r.ticks.run), r.ticks.due.UnixNano(), r.ticks.left
	for _, m := range r.order {
		if !m.gone && m.port != nil {
			l.Connected = append(l.Connected, m.id)
			l.Claims = append(l.Claims, m.identity.claims)
		}
	}
	if len(l.Connected) == 0 { // empty lists are encoded differently
		l.Connected, l.Claims = nil, nil
	}
	for a := r.away.first; a != nil; a = a.next {
		l.Away = append(l.Away, savedAway{ID: a.member.id, Since: a.since.UnixNano()})
		if claims := a.member.identity.claims; len(claims) > 0 { // a replay must see them, and transfer them
			s.Claims = append(s.Claims, packedClaims{ID: a.member.id, Claims: claims})
		}
	}
	s.Live = l
}

// restore loads the body of a checkpoint. Members start out disconnected.
func (r *Room) restore(body []byte) error {
	s, err := decodeCheckpoint(body)
	if err != nil {
		return err
	}
	if s.Seq > maxSeq {
		return fmt.Errorf("sequence %d is out of range", s.Seq)
	}
	if err := r.source.UnmarshalBinary(s.Rand); err != nil {
		return err
	}
	r.origin = originOf(r.from, s)
	r.seq, r.base = s.Seq, stream.Origin{Epoch: s.Epoch, Seq: s.Seq}
	r.out.log.Reset(s.Seq)
	r.acks.counted = s.Seq
	r.locked, r.private, r.remains = s.Locked, s.Private, s.Remains
	if s.Closed {
		r.keepRemains().reason = clip(s.Reason)
	}
	r.ending = ending{on: s.Closed, announced: s.Closed, stopped: s.Closed, encoded: s.Closed}
	if err := r.restoreMembers(s.Members); err != nil {
		return err
	}
	r.restoreSeats(s.Seats)
	r.restoreJoins(s.Joins)
	if s.Seating != (savedSeating{}) {
		r.ownSeating().savedSeating = s.Seating
	}
	if len(s.PastUsers) > 0 {
		r.ownSeating().pastUsers = s.PastUsers
	}
	if t := r.cfg.actions.cooldowns; t != nil {
		t.Restored(s.Epoch)
	}
	err = r.restoreLive(s)
	r.eachPart(allParts, func(p part) {
		if err == nil {
			err = p.restore(s)
		}
	})
	if err != nil {
		return err
	}
	if err := errors.Join(r.restoreSettings(s), r.restorePast(s)); err != nil {
		return err
	}
	return r.restoreGame(s)
}

// restoreLive loads what saveLive added.
func (r *Room) restoreLive(s *saved) error {
	if s.Now == 0 { // not journaled: positions in earlier epochs are not kept
		return nil
	}
	r.lineage, r.syncs = lineage{s.Epoch, s.Lineage.Trimmed()}, s.Syncs
	if n := wire.Seq(len(s.Log)); n > 0 && n <= r.seq {
		r.out.log.Reset(r.seq - n)
		for _, e := range s.Log {
			r.out.log.Add(e.Aud, e.Listed, e.Payload)
		}
	}
	if at := time.Unix(0, s.Now); s.Live != nil || at.After(r.now) {
		r.now, r.wall = at, at
	}
	l := s.Live
	if l == nil {
		return nil
	}
	r.ticks.open(r)
	r.ticks.run, r.journal.reserved = l.Ticks, l.Reserved
	r.ticks.due, r.ticks.left = time.Unix(0, l.Due), l.Left
	for i, id := range l.Connected {
		m := r.members[id]
		if m == nil || m.port != nil {
			return fmt.Errorf("connected member %d: unknown, or listed twice", id)
		}
		r.away.remove(m)
		if i < len(l.Claims) && len(l.Claims[i]) > 0 {
			m.identity = m.identity.withClaims(l.Claims[i])
		}
		r.bind(m, discardPort{})
	}
	for _, a := range l.Away {
		m := r.members[a.ID]
		if m == nil || m.port != nil {
			return fmt.Errorf("dropped member %d: unknown, or connected", a.ID)
		}
		r.away.remove(m)
		r.away.add(m, time.Unix(0, a.Since))
	}
	r.restoreClaims(s.Claims)
	return nil
}

func (r *Room) restoreMembers(list []savedMember) error {
	for _, s := range list {
		switch {
		case s.ID == 0 || s.ID > wire.MaxMemberID || r.members[s.ID] != nil:
			return fmt.Errorf("member %d: invalid id, or listed twice", s.ID)
		case len(s.User) > wire.MaxUserLen:
			return fmt.Errorf("member %d: name of %d bytes", s.ID, len(s.User))
		case s.Applied > maxInput || s.Joined > r.seq || s.Gen > 3<<30:
			return fmt.Errorf("member %d: counters out of range", s.ID)
		}
		m := r.newMember(s.ID, newIdentity(s.User, nil, ""))
		if err := instance(&m.instance, s.Instance); err != nil {
			return fmt.Errorf("member %d: %w", s.ID, err)
		}
		m.gen, m.proved = s.Gen, s.Proved
		m.applied, m.durable = s.Applied, s.Applied
		m.delta, m.joined = int64(s.Count), s.Joined
		r.addMember(m)
		r.setAway(m)
	}
	return nil
}

func instance(i *wire.Instance, b []byte) error {
	if len(b) != len(i) {
		return fmt.Errorf("client instance of %d bytes, want %d", len(b), len(i))
	}
	copy(i[:], b)
	return nil
}

func (r *Room) restoreSettings(s *saved) error {
	if err := wire.CheckLabels(s.Labels); err != nil {
		return err
	}
	r.labels = wire.ClipLabels(s.Labels)
	if len(s.Timers) > rooms.MaxTimers {
		return fmt.Errorf("%d timers: the limit is %d per room", len(s.Timers), rooms.MaxTimers)
	}
	for _, t := range s.Timers {
		r.stopTimer(t.Name)
		r.addTimer(t)
	}
	return nil
}

// newest returns the last limit elements of a list. Another build may have had
// a higher limit.
func newest[T any](list []T, limit int) []T { return list[max(0, len(list)-limit):] }

// restorePast loads the records of removed members, poisoned inputs and
// responses.
func (r *Room) restorePast(s *saved) error {
	r.kicked, r.departed = newest(s.Kicked, maxKicked), newest(s.Departed, maxDeparted)
	for i := range r.kicked {
		r.kicked[i].Text = clip(r.kicked[i].Text)
	}
	for _, p := range s.Poison {
		q := Poison{Member: p.Member, N: p.N}
		if err := instance(&q.Instance, p.Instance); err != nil {
			return fmt.Errorf("poisoned input of member %d: %w", p.Member, err)
		}
		r.addPoison(q)
	}
	r.restoreResponses(s.Answers)
	return nil
}
