package engine

import (
	"math"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
)

// sealAside is the body size from which a checkpoint is sealed outside the room's loop. Compressing 400 KiB, the size
// of 10,000 members, would block the loop for milliseconds.
const sealAside = 64 << 10

// largeBody is the body size from which a checkpoint takes its buffer from largeStates.
const largeBody = 256 << 10

// unsealed is an encoded checkpoint that no longer refers to its room.
type unsealed struct {
	kind    string
	version uint32
	state   *[]byte // from pool
	pool    *sync.Pool
	plain   bool // skip compression
	metrics *kindMetrics
	req     snapshot.SaveRequest // without its data
}

// newCheckpoint copies an encoded room into its next checkpoint.
func (r *room) newCheckpoint(now time.Time, c snapshot.Claim, body []byte, cut actor.CheckpointMark) unsealed {
	s := &r.save
	s.seq++
	s.compression.skipped = false
	s.dropBase()
	pool := &largeStates
	if len(body) < largeBody {
		pool = &states
	}
	state := pool.Get().(*[]byte)
	*state = envelope.SealState((*state)[:0], r.savedAt(now), body)
	return unsealed{
		version: cut.StateVersion(), state: state, pool: pool, metrics: r.metrics, kind: r.kind.Name,
		req: snapshot.SaveRequest{Claim: c, Seq: s.seq, Journal: cut.Journal(), Extra: pendingBytes(r.actor)},
	}
}

// savedAt returns the time that is stored with a save.
func (r *room) savedAt(now time.Time) time.Time {
	return later(r.host.clock.At(now), r.actor.Clock(now))
}

// taskOverhead is an upper bound for the size of a task in a checkpoint, apart from its payload.
const taskOverhead = 512

// pendingBytes returns an upper bound for the size of a room's messages and tasks in its checkpoint. They do not count
// toward the store's limit: they leave only once they are stored, so a checkpoint that they made too large would stay so.
func pendingBytes(a *actor.Room) int {
	n := a.MessageStatus().Bytes + a.MissedBytes()
	if tasks := a.WaitingTasks(); tasks > 0 {
		n += rooms.MaxTaskBytes + tasks*taskOverhead
	}
	return n
}

// seal completes the request, appending its data to b.
func (u *unsealed) seal(b []byte) (snapshot.SaveRequest, error) {
	c := &u.req.Claim
	head := snapshot.Header{Kind: u.kind, StateVersion: u.version, Incarnation: c.Incarnation, Epoch: c.Epoch, Seq: u.req.Seq}
	encode := snapshot.AppendEncoded
	if u.plain {
		encode = snapshot.AppendUncompressed
	}
	data, err := encode(b, head, *u.state)
	u.pool.Put(u.state)
	if err != nil {
		return snapshot.SaveRequest{}, err
	}
	u.metrics.checkpointBytes.Observe(float64(len(data)))
	u.req.Data = data
	return u.req, nil
}

// submission is a checkpoint in flight. Its memory is reused once the writer has responded.
type submission struct {
	room       *room
	later      bool // it may wait to be batched with other rooms'
	sealsAside bool // see sealAside
	rest       unsealed
	req        snapshot.SaveRequest
	data       []byte                            // of the request
	done       func(snapshot.SaveRequest, error) // s.answered, allocated once
}

// keepSubmitted is the largest submission that is returned to a pool.
const keepSubmitted = 1 << 20

var (
	submissions sync.Pool
	states      = sync.Pool{New: func() any { return new([]byte) }}
	largeStates = sync.Pool{New: states.New} // apart, so that small rooms do not keep large buffers alive
	savedWell   = &eventData{}               // of evSaved without an error; never changed
)

// takeSubmission returns a submission with empty data.
func takeSubmission(r *room) *submission {
	s, _ := submissions.Get().(*submission)
	if s == nil {
		s = new(submission)
		s.done = s.answered
	}
	s.room = r
	return s
}

func (s *submission) seal() (err error) {
	if s.req, err = s.rest.seal(s.data); err == nil {
		s.data = s.req.Data
		s.room.calls.cost.stored.Store(int32(min(len(s.data), math.MaxInt32)))
	}
	return err
}

func (s *submission) submit() {
	if s.later {
		s.room.host.writer.SubmitLater(s.req, s.done)
	} else {
		s.room.host.writer.Submit(s.req, s.done)
	}
}

func (s *submission) sealAndSubmit() {
	if err := s.seal(); err != nil {
		s.answered(s.req, err)
		return
	}
	s.submit()
}

func (s *submission) giveBack() {
	s.room, s.rest, s.req, s.sealsAside = nil, unsealed{}, snapshot.SaveRequest{}, false
	if s.data = s.data[:0]; cap(s.data) <= keepSubmitted {
		submissions.Put(s)
	}
}

// answered receives the writer's result, after which the data is no longer read.
func (s *submission) answered(_ snapshot.SaveRequest, err error) {
	r, m := s.room, savedWell
	if err != nil {
		m = &eventData{err: err}
	}
	s.giveBack()
	r.post(event{kind: evSaved, eventData: m})
}
