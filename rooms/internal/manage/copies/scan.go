package copies

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/sys/pace"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Limits of one page of a scan.
const (
	scanTime   = time.Second
	scanBytes  = 128 << 10 // plus one state of up to api.MaxStateBytes
	scanListed = 100       // rooms per call of List
	scanLoaded = 25        // rooms per call of Load
)

// scanCursor is the position of a scan.
type scanCursor struct {
	Listed []wire.RoomID // but not read yet
	Bytes  []int64       // of the listed rooms
	Next   []byte        // the store's cursor
	Last   bool          // the listing is complete
}

// dataScan reads one page.
type dataScan struct {
	*Reader
	order  api.ScanOrder
	kind   *rooms.Kind // nil in a search for mentions
	filter *query.Filter
	field  document.Path

	at    scanCursor
	page  api.ScanPage
	bytes int

	pace *pace.Job
}

// Scan implements api.Data.
func (d *Reader) Scan(ctx context.Context, o api.ScanOrder) (_ api.ScanPage, err error) {
	s := &dataScan{Reader: d, order: o, page: api.ScanPage{Rooms: []api.Exported{}, Failed: []api.FailedRoom{}}}
	if o.Kind != "" || o.Mentions+o.SeatsOf == "" {
		if s.kind, err = d.Kind(o.Kind); err != nil {
			return s.page, err
		}
	}
	if s.filter, err = query.ParseFilter(o.Where); err == nil {
		s.field, err = document.ParsePath(o.Field)
	}
	if err == nil && s.kind != nil && o.Where != "" {
		err = s.bindFilter()
	}
	if err == nil && o.After != "" {
		err = json.Unmarshal([]byte(o.After), &s.at)
	}
	if err != nil {
		return s.page, badRequest("%v", err)
	}
	return s.run(ctx, time.Now().Add(scanTime))
}

func (s *dataScan) bindFilter() error {
	kindOf, err := game.FieldKinds(s.kind)
	if err != nil {
		return err
	}
	return s.filter.Bind(kindOf)
}

func (s *dataScan) run(ctx context.Context, until time.Time) (_ api.ScanPage, err error) {
	s.pace = s.NewPace()
	defer s.pace.Timer.Stop()
	for err == nil && s.bytes < scanBytes && time.Now().Before(until) && !s.complete() {
		if len(s.at.Listed) == 0 {
			err = s.list(ctx)
		} else {
			err = s.readSome(ctx, until)
		}
		s.pace.Rest(ctx)
	}
	if s.page.Unknown = s.filter.Unknown(); !s.complete() {
		next, _ := json.Marshal(s.at) // cannot fail
		s.page.Next = string(next)
	}
	return s.page, err
}

func (s *dataScan) complete() bool { return s.at.Last && len(s.at.Listed) == 0 }

func (s *dataScan) list(ctx context.Context) error {
	page, next, err := s.Store.List(ctx, string(s.at.Next), scanListed)
	s.at.Next, s.at.Last = []byte(next), next == ""
	for _, e := range page {
		if id := e.Claim.Room; !e.Closed && (s.kind == nil || id.Kind() == s.kind.Name && !snapshot.IsAside(id)) {
			s.at.Listed, s.at.Bytes = append(s.at.Listed, id), append(s.at.Bytes, e.Bytes)
		}
	}
	return err
}

func (s *dataScan) readSome(ctx context.Context, until time.Time) error {
	if len(s.at.Bytes) != len(s.at.Listed) { // the cursor comes from a client
		s.at.Bytes = make([]int64, len(s.at.Listed))
	}
	n := snapshot.FirstBatch(s.at.Bytes, func(bytes int64) int64 { return bytes })
	loaded, err := s.Store.Load(ctx, s.at.Listed[:min(n, scanLoaded)])
	for i, l := range loaded {
		if s.bytes >= scanBytes || i > 0 && time.Now().After(until) {
			break
		}
		if errors.Is(l.Err, snapshot.ErrUnknown) {
			return l.Err
		}
		id := s.at.Listed[0]
		if s.at.Listed, s.at.Bytes = s.at.Listed[1:], s.at.Bytes[1:]; l.Closed || errors.Is(l.Err, snapshot.ErrNoRoom) {
			continue
		}
		s.pace.Rest(ctx)
		s.page.Scanned++
		switch found, ok, err := s.examine(id, l); {
		case errors.Is(err, game.ErrNoState):
			return badRequest("%v", err)
		case errors.Is(err, errNeverSaved):
		case err != nil:
			s.page.Failed = append(s.page.Failed, api.FailedRoom{Room: string(id), Error: Brief(err)})
			s.bytes += 6*len(Brief(err)) + len(id) + 30 // JSON may escape each byte
		case ok:
			s.page.Rooms = append(s.page.Rooms, found)
			s.bytes += sentSize(found.State) + len(found.Runtime) + 6*len(found.Found) + len(id) + 150
		}
	}
	return err
}

// examine reports whether the order selects a room.
func (s *dataScan) examine(id wire.RoomID, l snapshot.LoadResult) (found api.Exported, ok bool, err error) {
	if found.Room = string(id); l.Err != nil {
		return found, false, l.Err
	}
	if s.order.SeatsOf != "" {
		found.Found, err = seatOf(id.Kind(), l, s.order.SeatsOf)
		return found, found.Found != "", err
	}
	if s.kind == nil {
		ok, err = s.mentions(id, l, s.order.Mentions)
		return found, ok, err
	}
	found.Version = s.kind.StateVersion
	form := AsDocument()
	if s.order.Where == "" && s.order.States {
		form = AsJSON(s.field)
	}
	doc, err := s.Read(s.kind, l, &found, form)
	if err != nil {
		return found, false, err
	}
	if found.Found, ok = s.filter.Match(found.Room, doc); ok && s.order.States {
		found.Found, err = "", FillState(&found, s.field, doc)
	} else {
		found.Runtime = nil
	}
	return found, ok, err
}
