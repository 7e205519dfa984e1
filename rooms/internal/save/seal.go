package save

import (
	"math"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
)

// SealAside is the body size from which a checkpoint is sealed outside the room's loop. Compressing 400 KiB, the size
// of 10,000 members, would block the loop for milliseconds.
const SealAside = 64 << 10

// largeBody is the body size from which a checkpoint takes its buffer from largeStates.
const largeBody = 256 << 10

// unsealed is an encoded checkpoint that no longer refers to its room.
type unsealed struct {
	kind    *kind
	version uint32
	state   *[]byte // from pool
	pool    *sync.Pool
	plain   bool                 // skip compression
	req     snapshot.SaveRequest // without its data
}

// newCheckpoint copies an encoded room into its next checkpoint.
func (s *Saver) newCheckpoint(now time.Time, c snapshot.Claim, body []byte, cut record.Mark) unsealed {
	s.seq++
	s.compression.skipped = false
	s.dropBase()
	pool := &largeStates
	if len(body) < largeBody {
		pool = &states
	}
	state := pool.Get().(*[]byte)
	*state = envelope.SealState((*state)[:0], s.savedAt(now), body)
	return unsealed{
		version: cut.StateVersion(), state: state, pool: pool, kind: s.kind,
		req: snapshot.SaveRequest{Claim: c, Seq: s.seq, Journal: cut.Journal(), Extra: pendingBytes(s.room)},
	}
}

// taskOverhead is an upper bound for the size of a task in a checkpoint, apart from its payload.
const taskOverhead = 512

// pendingBytes returns an upper bound for the size of a room's messages and tasks in its checkpoint. They do not count
// toward the store's limit: they leave only once they are stored, so a checkpoint that they made too large would stay so.
func pendingBytes(a *actor.Room) int {
	n := a.Mail().Status().Bytes + a.Ending().MissedBytes()
	if tasks := a.WaitingTasks(); tasks > 0 {
		n += rooms.MaxTaskBytes + tasks*taskOverhead
	}
	return n
}

// seal completes the request, appending its data to b.
func (u *unsealed) seal(b []byte) (snapshot.SaveRequest, error) {
	c := &u.req.Claim
	head := snapshot.Header{Kind: u.kind.rooms.Name, StateVersion: u.version, Incarnation: c.Incarnation, Epoch: c.Epoch, Seq: u.req.Seq}
	encode := snapshot.AppendEncoded
	if u.plain {
		encode = snapshot.AppendUncompressed
	}
	data, err := encode(b, head, *u.state)
	u.pool.Put(u.state)
	if err != nil {
		return snapshot.SaveRequest{}, err
	}
	u.kind.metrics.size.Observe(float64(len(data)))
	u.req.Data = data
	return u.req, nil
}

// submission is a checkpoint in flight. Its memory is reused once the writer has responded.
type submission struct {
	saver      *Saver
	later      bool // it may wait to be batched with other rooms'
	sealsAside bool // see SealAside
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
)

// takeSubmission returns a submission with empty data.
func takeSubmission(saver *Saver) *submission {
	s, _ := submissions.Get().(*submission)
	if s == nil {
		s = new(submission)
		s.done = s.answered
	}
	s.saver = saver
	return s
}

func (s *submission) seal() (err error) {
	if s.req, err = s.rest.seal(s.data); err == nil {
		s.data = s.req.Data
		s.saver.stored.Store(int32(min(len(s.data), math.MaxInt32)))
	}
	return err
}

func (s *submission) submit() {
	if s.later {
		s.saver.kind.writer.SubmitLater(s.req, s.done)
	} else {
		s.saver.kind.writer.Submit(s.req, s.done)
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
	s.saver, s.rest, s.req, s.sealsAside = nil, unsealed{}, snapshot.SaveRequest{}, false
	s.data = s.data[:0]
	if cap(s.data) <= keepSubmitted {
		submissions.Put(s)
	}
}

// answered receives the writer's result, after which the data is no longer read.
func (s *submission) answered(_ snapshot.SaveRequest, err error) {
	owner := s.saver.owner
	s.giveBack()
	owner.PostSaved(err)
}
