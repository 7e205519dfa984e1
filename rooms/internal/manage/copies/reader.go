package copies

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/sys/pace"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Reader reads the states of stored rooms and copies with this build, without starting them. It is safe for concurrent use.
type Reader struct {
	Store  snapshot.Store
	Kinds  map[string]rooms.Kind // all that the program serves
	Tables gametable.Source
	// NewTimer and Rest pace a scan. Rest returns how long to pause after some work.
	NewTimer func() *timer.Timer
	Rest     func(now time.Time, worked time.Duration) time.Duration
}

func badRequest(format string, args ...any) error {
	return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf(format, args...))
}

// Kind returns a kind, or the error for an operator.
func (d *Reader) Kind(name string) (*rooms.Kind, error) {
	k, ok := d.Kinds[name]
	if !ok {
		return nil, wire.Refuse(wire.CodeUnknownKind, fmt.Sprintf("this build has no kind %q", name))
	}
	return &k, nil
}

// FillState sets the state of s to a field of doc.
func FillState(s *api.Exported, field document.Path, doc any) error {
	part, err := field.Get(doc)
	if err != nil {
		return err
	}
	if len(field) > 0 {
		s.Runtime = nil
	}
	if s.Field, s.State = field.String(), document.Encode(part); sentSize(s.State) > api.MaxStateBytes {
		return errTooMuchJSON
	}
	s.Revision = document.Revision(s.State)
	return nil
}

// sentSize returns the size of JSON after encoding/json has escaped it for HTML.
func sentSize(text []byte) int {
	count := func(s string) int { return bytes.Count(text, []byte(s)) }
	return len(text) + (len(`\u003c`)-1)*(count("<")+count(">")+count("&"))
}

var errNeverSaved = errors.New("room has not been saved yet")

// Read returns the state of a stored room, and sets the time, the runtime and the losses of s.
func (d *Reader) Read(k *rooms.Kind, l snapshot.LoadResult, s *api.Exported, o codec.ExportOptions) (any, error) {
	lost := (*game.Losses)(&s.Lost)
	c, err := envelope.Open(k.Name, l.Data, l.Journal)
	if err != nil {
		return nil, err
	}
	if len(c.Journal.Entries) > 0 {
		a, err := d.Replay(wire.RoomID(s.Room), l, lost)
		if err != nil {
			return nil, err
		}
		s.Saved, s.Runtime = a.API().Now(), a.ExportRuntime()
		return a.Calls().Document(o)
	}
	if l.Data == nil {
		return nil, errNeverSaved
	}
	s.Saved = c.At.UTC()
	draft, err := game.ReadDraft(k, c.Body, c.StateVersion, lost)
	if err != nil {
		return nil, err
	}
	s.Runtime = draft.ExportRuntime(c.At)
	return draft.Document(o)
}

// Replay restores a stored room for inspection.
func (d *Reader) Replay(id wire.RoomID, l snapshot.LoadResult, lost *game.Losses) (*actor.Room, error) {
	if o, archived := snapshot.ReadOrigin(l.Note); archived {
		id = o.Room
	} else if snapshot.IsAside(id) { // the alias of a copy
		id = l.Claim.Room
	}
	if _, err := d.Kind(id.Kind()); err != nil {
		return nil, err
	}
	return LoadStored(d.Kinds, d.Tables, id, l, lost, nil)
}

// Brief returns an error's text without the stack trace that may follow it.
func Brief(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return wire.Clip(line, 1000)
}

// A scan rests whenever it has worked for scanSlice. On a single core, nothing else in the process runs until then.
const scanSlice = 250 * time.Microsecond

// NewPace returns the pace of one scan of the store, which rests for longer if the players need more of the CPU. The
// caller must stop its timer.
func (d *Reader) NewPace() *pace.Job {
	job := pace.Start(scanSlice, func(worked time.Duration) time.Duration { return min(d.Rest(time.Now(), worked), scanTime) })
	job.Timer = d.NewTimer()
	return job
}

// LoadStored restores a stored room for inspection only. If trace is not nil, it is called for each journal entry.
// If lost is not nil, it receives the stored data that this build has no place for.
func LoadStored(kinds map[string]rooms.Kind, tables gametable.Source, room wire.RoomID, l snapshot.LoadResult, lost *game.Losses,
	trace func(journal.Entry, *actor.Room)) (a *actor.Room, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v", v)
		}
	}()
	k := kinds[room.Kind()]
	if o, archived := snapshot.ReadOrigin(l.Note); archived {
		l.Claim.Incarnation = o.Incarnation
	}
	c, err := envelope.Open(k.Name, l.Data, l.Journal)
	if err != nil {
		return nil, err
	}
	cfg := actor.Config{
		Kind: &k, Room: room, Incarnation: l.Claim.Incarnation, Epoch: l.Claim.Epoch + 1, Host: "offline",
		Journal: c.Journal.Entries, JournalBase: c.Journal.Base, Offline: true, Trace: trace, Lost: lost, Tables: tables,
		PerUser:  func(kind string) bool { return kinds[kind].PerUser },
		HasCodes: func(kind string) bool { return kinds[kind].Codes },
	}
	if cfg.Poisoned, err = quarantine.PoisonIn(l.Note); err != nil {
		return nil, err
	}
	if l.Data != nil {
		cfg.Saved, cfg.Age, cfg.StateVersion = c.Body, max(0, time.Since(c.At)), c.StateVersion
	}
	return actor.New(cfg, time.Now())
}
