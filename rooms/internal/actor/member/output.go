package member

import (
	"math/bits"
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/spectate"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/result"
	"github.com/limpet-games/limpet/wire"
)

// Output addresses frames to members and sends them through the room's ports.
type Output struct {
	stream.Writer
	Feed *spectate.Feed // gets what is sent to all; nil unless the kind accepts spectators

	env      *env.Env
	roster   *Roster
	portList []*port    // in order of creation, for determinism
	log      stream.Log // for resumes
	toAll    uint64     // broadcast count; a member's count is this plus its delta
	stamp    uint64     // identifies the most recently marked audience
	acks     acks

	joiner *Member // the member that is joining
	*rare          // read-only until ownRare

	sync        syncing
	syncs       checkpoint.SyncHistory
	admitted    bool // see Admitted
	storePaused bool // see StoreRunning

	// Scratch buffers, reused for every message.
	scratch []byte // small client frames for one member
	ids     []wire.MemberID
}

// rare is what the output of most rooms does without.
type rare struct {
	resuming     []resumingMember // members whose missed messages are resent together
	held         []heldRemoval
	gaps         map[wire.MemberID]gap // members with a gap in their inputs
	joinerOutput [][]byte              // the frames held for the joiner; a nil frame stands for an oversized message
	oversize     uint64                // messages dropped for exceeding the size limit

	followUntil deadline.Instant // see AwaitFollowers
	unseen      *unseen          // nil if empty
	burst       *burst           // nil except during a playback
}

// noRare is shared by the rooms that have needed none of that.
var noRare rare

// ownRare returns o.rare for a change.
func (o *Output) ownRare() *rare {
	if o.rare == &noRare {
		o.rare = new(rare)
	}
	return o.rare
}

func (o *Output) open(r *Roster) {
	o.env, o.roster, o.Epoch, o.rare = r.env, r, r.env.Epoch, &noRare
	o.log = stream.NewLog(r.env.Kind.ResumeMessages, r.env.Kind.ResumeBytes)
	o.Head = make([]byte, 0, 128)
	o.scratch = make([]byte, 0, 64)
}

// send encodes a message once, and sends it to each port that has members in
// the audience. A reliable message also gets a sequence number and is added to
// the resume log.
func (o *Output) send(typ wire.Type, key uint32, to target, payload []byte) {
	if len(payload) > wire.MaxPayload {
		o.NoteOversize(len(payload))
		o.tellAudienceOversize(to)
		return
	}
	if o.env.ReadOnly {
		return
	}
	o.ResendMissed()
	o.markAudience(to)
	if to.aud == peer.ToOnly && len(o.ids) == 0 || o.sync.to != nil && !o.fitsSync(to, len(payload)) {
		return
	}
	if o.burst != nil && o.burst.withholds(typ, key, to, o.ids, payload) {
		return
	}
	o.env.Share.NoteOutput()
	f := wire.Message{Type: typ, Key: key, Payload: payload}
	if typ == wire.TypeMessage {
		o.env.Seq++
		o.env.Commit.Changed()
		f.Seq = o.env.Seq
		o.countReliable(to)
		o.log.Add(to.aud, o.ids, payload)
		o.env.Queued[result.Log]++
	} else if o.sync.to != nil {
		o.syncs = checkpoint.SyncsLossy
	}
	o.Frame = f.Append(o.Frame[:0])
	if typ == wire.TypeLatest && !o.followUntil.IsZero() {
		if o.unseen == nil {
			o.unseen = new(unseen)
		}
		o.unseen.add(key, to.aud, o.ids, payload)
	}
	o.fanOut(to)
	if o.Feed != nil && to.aud != peer.ToOnly {
		but := ""
		if to.one != nil {
			but = to.one.Identity.User
		}
		o.Feed.AddMessage(typ, key, payload, but)
	}
	if j := o.joiner; j != nil && o.reaches(to, j) {
		o.ownRare().joinerOutput = append(o.joinerOutput, append([]byte(nil), o.Frame...))
	}
}

// NoteOversize counts an oversized message. It logs only when the count reaches a
// power of two.
func (o *Output) NoteOversize(n int) {
	o.ownRare().oversize++
	if bits.OnesCount64(o.oversize) == 1 {
		o.env.Log.Error("message dropped: size limit exceeded", "bytes", n, "limit", wire.MaxPayload, "dropped", o.oversize)
	}
}

// tellAudienceOversize sends an error to the recipients of an oversized
// message. For a joining member, the error is held with its other output.
func (o *Output) tellAudienceOversize(to target) {
	if o.env.ReadOnly {
		return
	}
	o.markAudience(to)
	if j := o.joiner; j != nil && o.reaches(to, j) {
		o.ownRare().joinerOutput = append(o.joinerOutput, nil)
	}
	for _, q := range o.portList {
		for _, m := range q.members {
			if o.reaches(to, m) {
				o.tellOversize(m)
			}
		}
	}
}

// tellOversize notifies a member of a dropped message. The text is constant, so
// that clients can deduplicate the error.
func (o *Output) tellOversize(m *Member) {
	if m.port != nil {
		e := wire.Error{Code: wire.CodeTooBig, Text: "a message from the room was dropped: it exceeds 64 KiB"}
		o.Tell(m, wire.ErrorFrame{Handle: m.port.Handle, Error: e}.Append(o.scratch[:0]))
	}
}

// Oversize returns the number of messages dropped for exceeding
// wire.MaxPayload.
func (o *Output) Oversize() uint64 { return o.oversize }

// markAudience stamps the members that the target lists, and collects their IDs
// in o.ids, without duplicates or removed members.
func (o *Output) markAudience(to target) {
	o.stamp++
	o.ids = o.ids[:0]
	if to.one != nil {
		o.markMember(to.one)
	}
	for _, m := range to.some {
		o.markMember(m)
	}
}

func (o *Output) markMember(m *Member) {
	if !m.gone && m.stamp != o.stamp {
		m.stamp = o.stamp
		o.ids = append(o.ids, m.WireID)
	}
}

// countReliable increments the reliable message count of each recipient.
func (o *Output) countReliable(to target) {
	if to.aud == peer.ToAll {
		o.toAll++
		return
	}
	by := int64(1)
	if to.aud == peer.ToAllBut {
		o.toAll++
		by = -1
	}
	if to.one != nil && len(o.ids) == 1 && !to.one.gone {
		to.one.delta += by
		return
	}
	for _, id := range o.ids {
		o.roster.byID[id].delta += by
	}
}

// fanOut sends o.Frame to each port that has recipients, addressing them in
// the shortest form.
func (o *Output) fanOut(to target) {
	switch {
	case to.aud == peer.ToOnly && to.one != nil:
		if q := to.one.port; q != nil {
			q.Picked = append(q.Picked[:0], to.one.WireID)
			o.sendPicked(q)
		}
	case to.aud == peer.ToOnly:
		o.fanOutSome()
	default:
		for _, q := range o.portList {
			o.sendAllBut(q, to)
		}
	}
}

// fanOutSome sends to the members in o.ids.
func (o *Output) fanOutSome() {
	for _, q := range o.portList {
		q.Picked = q.Picked[:0]
	}
	for _, id := range o.ids {
		if q := o.roster.byID[id].port; q != nil {
			q.Picked = append(q.Picked, id)
		}
	}
	for _, q := range o.portList {
		if len(q.Picked) > 0 {
			o.sendPicked(q)
		}
	}
}

// sendAllBut sends o.Frame to all of q's members except those that to names, which must be stamped.
func (o *Output) sendAllBut(q *port, to target) {
	q.Picked = q.Picked[:0]
	if to.one != nil && to.one.port == q {
		q.Picked = append(q.Picked, to.one.WireID)
	}
	for _, m := range to.some {
		if m != to.one && m.port == q {
			q.Picked = append(q.Picked, m.WireID)
		}
	}
	switch excluded := len(q.Picked) + len(q.Removed); {
	case len(q.Picked) == len(q.members):
	case excluded == 0:
		o.Send(q.Port, q.Handle, peer.ToAll, nil)
	case len(q.Removed) >= stream.MaxExcluded:
		q.Picked = o.appendUnstamped(q.Picked[:0], q)
		o.Send(q.Port, q.Handle, peer.ToOnly, q.Picked)
	default:
		q.Picked = slices.Insert(q.Picked, 0, q.Removed...)
		o.Send(q.Port, q.Handle, peer.ToAllBut, q.Picked)
	}
}

// appendUnstamped appends the members of q that the marked audience does not name.
func (o *Output) appendUnstamped(ids []wire.MemberID, q *port) []wire.MemberID {
	for _, m := range q.members {
		if m.stamp != o.stamp {
			ids = append(ids, m.WireID)
		}
	}
	return ids
}

// sendPicked sends o.Frame to the members in q.Picked, which must be stamped.
func (o *Output) sendPicked(q *port) {
	o.SendPicked(&q.Link, len(q.members), func(ids []wire.MemberID) []wire.MemberID { return o.appendUnstamped(ids, q) })
}

// SendOnly sends a client frame to one member, in order with its other output.
func (o *Output) SendOnly(m *Member, frame []byte) {
	if m.port == nil {
		return
	}
	o.Frame = append(o.Frame[:0], frame...)
	o.markAudience(m.target())
	m.port.Picked = append(m.port.Picked[:0], m.WireID)
	o.sendPicked(m.port)
}

// LogBytes returns the memory that the resume log holds. It grows for a
// while after a room has started.
func (o *Output) LogBytes() int { return o.log.Memory() }

// ClientBytes returns how many bytes the clients behind p receive together, if the room sends it a message now.
func (o *Output) ClientBytes(p stream.Port, kind peer.Kind, body []byte) int {
	if kind != peer.KindOutput { // about as much reaches single clients
		return len(body)
	}
	out, err := peer.DecodeOutput(body)
	if err != nil {
		return len(body)
	}
	return len(out.Frame) * o.recipients(p, &out)
}

func (o *Output) recipients(p stream.Port, out *peer.Output) int {
	switch out.Audience {
	case peer.ToOnly:
		return out.Listed()
	case peer.ToSpectators:
		return o.Feed.LenAt(p)
	}
	q := o.port(p)
	if q == nil {
		return 0
	}
	n := len(q.members)
	for i := range out.Listed() { // the excluded, of whom some have left
		if m := o.roster.byID[out.Member(i)]; m != nil && m.port == q {
			n--
		}
	}
	return n
}
