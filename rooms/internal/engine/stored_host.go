package engine

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/retention"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// initStored creates the parts for rooms that no host runs. They share the slots of h.Commands.
func (h *Host) initStored() {
	cfg := &h.cfg
	h.retention = retention.New(retention.Config{
		Node: cfg.Node, Store: cfg.Store, Unsealed: snapshot.Unsealed(cfg.Store), Copies: h.Copies,
		Kinds: h.kinds, Served: h.Versions.kinds, KeepFor: cfg.KeepRooms, Peers: cfg.Peers,
		Now: func() time.Time { return h.clock.At(time.Now()) }, Log: h.log, Metrics: cfg.Metrics,
		Host: retentionHost{log: h.log, table: h.table, health: h.Health, claims: h.claims, archives: h.archives,
			reminders: h.reminders},
	})
	served := map[string]rooms.Kind{}
	for name, k := range h.Versions.kinds {
		served[name] = *k
	}
	h.Stored = stored.New(stored.Config{
		Node: cfg.Node, Claims: storedClaims{h.claims}, Store: cfg.Store, Seal: cfg.Seal, Copies: h.Copies, Retention: h.retention, Log: h.log,
		Reader: &copies.Reader{Store: cfg.Store, Kinds: served, Load: LoadStored, NewTimer: cfg.Alarms.New, Rest: cfg.Rest},
		Host: storedHost{cfg: cfg, operators: h.Commands.operatorSlots, archives: h.archives, reminders: h.reminders,
			supervisor: h.Supervisor, versions: h.Versions},
	})
	h.Data = &Data{Rooms: h.Stored, commands: h.Commands}
	h.gone = h.Stored.NewGoneCheck(func(p *mail.Packet) { deliverPacket(h.table, p) })
}

// storedClaims implements stored.Claims.
type storedClaims struct{ claims *claimer }

func (storedClaims) NewNonce() snapshot.Nonce { return newNonce() }

func (s storedClaims) Recovered() error {
	_, err := s.claims.gate.pass()
	return err
}

func (s storedClaims) Load(ctx context.Context, id wire.RoomID) (snapshot.LoadResult, error) {
	return s.claims.loads.Do(ctx, id)
}

func (s storedClaims) HandOff(ctx context.Context, req snapshot.HandOffRequest) (snapshot.HandOffResult, error) {
	return s.claims.handOffs.Do(ctx, req)
}

func (s storedClaims) Close(ctx context.Context, c snapshot.Claim) (result, err error) {
	result, err = s.claims.closes.Do(ctx, snapshot.CloseRequest{Claim: c})
	if err == nil && result == nil && !snapshot.IsAside(c.Room) {
		s.claims.recentWrites.addTombstone(c, nil)
	}
	return result, err
}

func (s storedClaims) CloseLost(ctx context.Context, id wire.RoomID) error {
	g, err := s.claims.claim(ctx, snapshot.ClaimRequest{Room: id, Mode: wire.ModeCreate})
	if err == nil {
		err = s.claims.tombstone(ctx, g.Claim)
	}
	switch {
	case errors.Is(err, snapshot.ErrExists):
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "the room has just returned: retry"}
	case err != nil && !errors.Is(err, snapshot.ErrFenced): // if it is fenced, a waiting request has found the name free
		return refusal(err)
	}
	return nil
}

func (s storedClaims) ClearFailures(ctx context.Context, c snapshot.Claim, raw []byte) error {
	note, _, err := decodeNote(raw)
	if err != nil || len(note.Failed) == 0 {
		return err
	}
	note.Number, note.Failed, note.Builds, note.Hangs = note.Number+1, nil, nil, nil
	result, err := s.claims.notes.Do(ctx, snapshot.NoteRequest{Claim: c, Number: note.Number, Note: must(movesEncoding.Marshal(note))})
	return cmp.Or(err, result)
}

// storedHost implements stored.Host.
type storedHost struct {
	cfg        *Config
	operators  *slots
	archives   *receiptArchives
	reminders  *reminders
	supervisor *Supervisor
	versions   *Versions
}

func (h storedHost) Now() time.Time { return h.reminders.now() }

func (h storedHost) Admit() (release func(), err error) {
	if err := h.cfg.refusalAtGate(); err != nil {
		return nil, err
	}
	return h.operators.acquire()
}

func (h storedHost) Forget(id wire.RoomID) { h.supervisor.Forget(id) }

func (h storedHost) WrittenVersion(k rooms.Kind) uint32 { return h.versions.Written(k) }

func (h storedHost) Start(ctx context.Context, id wire.RoomID) error {
	if h.cfg.Locate == nil {
		return stored.ErrNoDirectory
	}
	_, err := h.cfg.Locate(ctx, directory.Request{Room: id, Mode: wire.ModeJoin})
	return err
}

func (h storedHost) Remind(ctx context.Context, c snapshot.Claim, at time.Time) error {
	rem := reminderOf(c)
	rem.At = at
	return h.reminders.writer.put(rem).wait(ctx)
}

func (h storedHost) KeepReceipts(ctx context.Context, l snapshot.LoadResult) error {
	return h.archives.writeStored(ctx, l)
}

// retentionHost implements retention.Host.
type retentionHost struct {
	log       zerolog.Logger
	table     *roomTable
	health    *StoreHealth
	claims    *claimer
	archives  *receiptArchives
	reminders *reminders
}

func (r retentionHost) StoreUsable() bool {
	return !r.health.unavailable() && !r.health.split.InMinority()
}

func (r retentionHost) StoreStable(d time.Duration) bool { return r.health.stableFor(d) }

func (r retentionHost) ResumeTasks(id wire.RoomID) { r.reminders.startSoon(id) }

func (r retentionHost) KeepReceipts(ctx context.Context, l snapshot.LoadResult, unused time.Duration) error {
	if unused >= receiptsFor {
		return nil
	}
	return r.archives.writeStored(ctx, l)
}

func (r retentionHost) Release(c snapshot.Claim) {
	r.table.running.Go(func() {
		ctx, cancel := context.WithTimeout(r.table.runCtx(), storeTimeout)
		defer cancel()
		if err := r.claims.release(ctx, c); err != nil {
			r.log.Debug().Err(err).Str("room", string(c.Room)).Msg("failed to release the claim of a crashed host")
		}
	})
}

// Inspect treats a room that was never saved as empty.
func (retentionHost) Inspect(l snapshot.LoadResult) (look actor.CheckpointSummary, saved time.Time, err error) {
	if l.Err != nil {
		return look, saved, l.Err
	}
	c, err := envelope.Open(l.Claim.Room.Kind(), l.Data, l.Journal)
	if err == nil {
		look, err = actor.InspectCheckpoint(c.Body, c.Journal.Entries...)
	}
	return look, c.At, err
}
