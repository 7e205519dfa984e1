package member

import (
	"bytes"
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/wire"
)

// Roster holds the members of a room.
type Roster struct {
	Out     Output
	Transit *Transit // read-only until package travel replaces it

	env       *env.Env
	timing    Timing
	byID      map[wire.MemberID]*Member
	order     []*Member // in join order; may contain removed members
	holes     int32     // number of removed members in order
	changes   uint32    // see Changes
	lasting   int32     // number of members in away whose seats belong to their users
	resized   bool      // see TakeResized
	lagWarned bool
	away      awayList
	past      *past // nil until needed

	tabs  map[string][]*Member // the members of each user; nil until needed
	named func(string) bool    // see WatchNames; may be nil
}

// Transit holds the members that are on their way to and from other rooms.
type Transit struct {
	Out transfer.Outgoing
	In  transfer.Incoming

	Joiner *Member     // the transferred member whose Join is running, or nil
	From   wire.RoomID // its previous room
}

// noTransit is shared by the rooms that have had no transfer, which is most rooms.
var noTransit Transit

// Open makes r an empty roster.
func (r *Roster) Open(e *env.Env, timing Timing) {
	*r = Roster{env: e, timing: timing, Transit: &noTransit, byID: map[wire.MemberID]*Member{}}
	r.Out.open(r)
}

// New returns a member that has been sent nothing, and is not in the roster.
func (r *Roster) New(id wire.MemberID, who *Identity) *Member {
	return &Member{Record: Record{WireID: id, Identity: who, Joined: r.env.Seq}, delta: -int64(r.Out.toAll), out: &r.Out}
}

// Add adds m, which the caller must bind or set away.
func (r *Roster) Add(m *Member) {
	r.env.Share.NoteJoin()
	r.byID[m.WireID] = m
	r.order = append(r.order, m)
	r.noteTab(m)
	r.noteResized()
	r.noteNames(m)
}

// Remove removes m. It does not notify its connection.
func (r *Roster) Remove(m *Member) {
	m.gone = true
	r.holes++
	r.noteTab(m)
	delete(r.byID, m.WireID)
	delete(r.past.get().takenOver, m.WireID)
	r.Out.ForgetGap(m.WireID)
	r.endAbsence(m)
	m.detach()
	m.Unbind()
	r.noteResized()
}

func (r *Roster) noteResized() {
	r.resized = true
	r.changes++
	r.env.Commit.Changed()
}

// TakeResized reports whether a member was added or removed since the last call.
func (r *Roster) TakeResized() (resized bool) {
	resized, r.resized = r.resized, false
	return resized
}

// Compact frees the places of removed members, if there are many. It must be called between events.
func (r *Roster) Compact() {
	if r.holes > 16 && int(r.holes)*2 > len(r.order) {
		r.compact()
	}
}

func (r *Roster) compact() { r.order, r.holes = slices.DeleteFunc(r.order, (*Member).Gone), 0 }

// Get returns a member, or nil.
func (r *Roster) Get(id wire.MemberID) *Member { return r.byID[id] }

// Has reports whether there is such a member.
func (r *Roster) Has(id wire.MemberID) bool { return r.byID[id] != nil }

// Each iterates over the members in the order in which they joined.
func (r *Roster) Each(yield func(*Member) bool) {
	for _, m := range r.order {
		if !m.gone && !yield(m) {
			return
		}
	}
}

// Recent returns the members in the same order, along with some that were removed. It must not be modified.
func (r *Roster) Recent() []*Member { return r.order }

// Len returns the number of members, including disconnected ones.
func (r *Roster) Len() int { return len(r.byID) }

// Connected returns the number of members that are connected.
func (r *Roster) Connected() int { return len(r.byID) - len(r.away.of) }

// Own returns this room's record for a rooms.Member, or nil.
func (r *Roster) Own(m rooms.Member) *Member {
	if m == nil {
		return nil
	}
	if own, ok := m.(*Member); ok && own.out == &r.Out {
		return own
	}
	return r.byID[wire.MemberID(m.ID())]
}

// Connect binds m to p, instead of its previous port if it has one.
func (r *Roster) Connect(m *Member, p stream.Port) {
	m.Unbind()
	r.endAbsence(m)
	m.Bind(p)
	r.changes++
	r.env.Share.Invalidate()
}

// SetHolder records which connection holds m. A new client instance restarts the input numbers.
func (r *Roster) SetHolder(m *Member, gen wire.Generation, i wire.Instance, claims []byte) {
	if m.Gen != gen || m.Instance != i {
		r.env.Commit.Changed()
	}
	if r.Transit.In.ForgetNewcomer(m.WireID) {
		r.Transit.Out.Drop(m.WireID) // of an earlier stay
	}
	m.Gen = gen
	r.Out.ForgetGap(m.WireID)
	if !bytes.Equal(m.Identity.Claims, claims) {
		m.Identity = m.Identity.withClaims(bytes.Clone(claims))
		r.noteNames(m)
	}
	if m.Instance != i {
		m.Instance, m.Applied, m.Durable = i, 0, 0
	}
}

// NoteTakenOver records that another client than its previous one has taken m.
func (r *Roster) NoteTakenOver(m *Member) {
	p := r.ownPast()
	if p.takenOver == nil {
		p.takenOver = map[wire.MemberID]bool{}
	}
	p.takenOver[m.WireID] = true
}

// Decide gathers what the room knows about an attach's member for membership.Decide. It changes nothing.
func (r *Roster) Decide(a *peer.Attach) membership.Decision {
	e := r.env
	f := transfer.Facts(&r.Transit.Out, &r.Transit.In, a.Member)
	if a.Why != peer.WhyJoin && a.Incarnation != e.Incarnation { // the actor refuses it
		f.Redirect = 0
	}
	if max(f.LeftIn, f.Forgotten.Epoch) > e.Epoch { // the checkpoint is from a store with other epochs
		f.LeftIn, f.Forgotten.Epoch = 0, 0
	}
	f.Removed = r.CheckReturn(a.Member) != nil
	f.InHistory = e.Descends(a.At)
	f.Restored = e.Base.Epoch != 0 && !e.Origin.FollowsCleanStop()
	if m := r.byID[a.Member]; m != nil {
		f.Member = &membership.Member{
			Instance: m.Instance, Generation: m.Gen, Proved: m.Proved,
			Newcomer: r.Transit.In.IsNewcomer(m.WireID), TakenOver: r.past.get().takenOver[m.WireID], InTransit: m.InTransit(),
			Elsewhere: m.HasConnection() && m.Conn != a.Conn, Played: m.Applied > 0,
		}
	}
	return membership.Decide(a, &f)
}

// Prefetch loads the first members into the CPU's cache.
func (r *Roster) Prefetch() {
	const most = 32
	members := r.order[:min(len(r.order), most)]
	prefetch.Slice(members)
	prefetch.Value(r.Transit)
	for _, m := range members {
		prefetch.Value(m)
	}
}

// InTransit reports whether a member waits for the outcome of a transfer. A kick then takes effect only if the transfer fails.
func (r *Roster) InTransit(id wire.MemberID) bool { return r.Transit.Out.InTransit(id) }

// HasRedirects reports whether members are on their way from this room. The room must stay loaded to redirect them until all
// have arrived.
func (r *Roster) HasRedirects() bool { return r.Transit.Out.Redirects() > 0 }

// Find returns those of the given members that exist.
func (r *Roster) Find(ids []wire.MemberID) []*Member {
	ms := make([]*Member, 0, len(ids))
	for _, id := range ids {
		if m := r.byID[id]; m != nil {
			ms = append(ms, m)
		}
	}
	return ms
}
