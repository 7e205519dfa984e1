package snapshot

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/limpet-games/limpet/wire"
)

// Sealed returns a Store that seals checkpoints and journals with keys and stores them in s. Each seal covers the room,
// incarnation and epoch, so that modified or swapped data is detected when it is read. An older checkpoint of the same
// room cannot be distinguished from a store that has lost writes.
func Sealed(s Store, keys *Keyring) Store { return &sealedStore{Store: s, keys: keys} }

type sealedStore struct {
	Store
	keys         *Keyring
	onUnreadable atomic.Pointer[func(key string, err error)]
}

// IsCurrent reports whether stored data is sealed with the first key, and encrypted if new data is.
func (s *sealedStore) IsCurrent(stored []byte) bool {
	if KeyOf(stored) == "" {
		return false
	}
	return binary.BigEndian.Uint32(stored[6:]) == s.keys.keys[0].id && (stored[5] == flagEncrypted || !s.keys.Encrypt)
}

// OnUnreadable sets a function that learns of each copy, reminder or batch of receipts that cannot be unsealed.
func (s *sealedStore) OnUnreadable(f func(key string, err error)) { s.onUnreadable.Store(&f) }

// openRecord unseals one of those.
func (s *sealedStore) openRecord(what string, room wire.RoomID, is sealed, stored []byte) ([]byte, error) {
	data, err := s.keys.open(is, stored)
	if err == nil {
		return data, nil
	}
	err = fmt.Errorf("open %s of %s: %w", what, room, err)
	if report := s.onUnreadable.Load(); report != nil {
		(*report)(KeyOf(stored), err)
	}
	return nil, err
}

func (s *sealedStore) checkpoint(c Claim, seq uint64, data []byte) ([]byte, error) {
	return s.keys.seal(sealed{room: c.Room, incarnation: c.Incarnation, epoch: c.Epoch, number: seq}, data)
}

// Save seals checkpoints and stores them.
func (s *sealedStore) Save(ctx context.Context, reqs []SaveRequest) ([]error, error) {
	out := make([]SaveRequest, len(reqs))
	for i, r := range reqs {
		data, err := s.checkpoint(r.Claim, r.Seq, r.Data)
		if err != nil {
			return nil, fmt.Errorf("seal checkpoint of %s: %w", r.Claim.Room, err)
		}
		out[i], out[i].Data = r, data
	}
	return s.Store.Save(ctx, out)
}

// HandOff seals the requests' checkpoints, with the epoch of the outgoing claim, and hands the claims off.
func (s *sealedStore) HandOff(ctx context.Context, reqs []HandOffRequest) ([]HandOffResult, error) {
	out := make([]HandOffRequest, len(reqs))
	for i, r := range reqs {
		out[i] = r
		if r.Seq == 0 {
			continue
		}
		data, err := s.checkpoint(r.Claim, r.Seq, r.Data)
		if err != nil {
			return nil, fmt.Errorf("seal checkpoint of %s: %w", r.Claim.Room, err)
		}
		out[i].Data = data
	}
	return s.Store.HandOff(ctx, out)
}

// Append seals entries and appends them.
func (s *sealedStore) Append(ctx context.Context, reqs []AppendRequest) ([]error, error) {
	out := make([]AppendRequest, len(reqs))
	for i, r := range reqs {
		out[i] = r
		out[i].Entries = make([][]byte, len(r.Entries))
		for n, e := range r.Entries {
			is := sealed{
				room: r.Claim.Room, incarnation: r.Claim.Incarnation, epoch: r.Claim.Epoch,
				entry: true, number: r.First + uint64(n),
			}
			e, err := s.keys.seal(is, e)
			if err != nil {
				return nil, fmt.Errorf("seal journal of %s: %w", r.Claim.Room, err)
			}
			out[i].Entries[n] = e
		}
	}
	return s.Store.Append(ctx, out)
}

// Claim claims rooms and unseals their data.
func (s *sealedStore) Claim(ctx context.Context, reqs []ClaimRequest) ([]ClaimResult, error) {
	res, err := s.Store.Claim(ctx, reqs)
	for i := range res {
		if r := &res[i]; r.Err == nil {
			r.Data, r.Journal, r.Damage = s.open(r.Claim, r.Data, r.Journal)
		}
	}
	return res, err
}

// Mend quarantines damaged data and unseals the rest.
func (s *sealedStore) Mend(ctx context.Context, reqs []MendRequest) ([]MendResult, error) {
	res, err := s.Store.Mend(ctx, reqs)
	for i := range res {
		if r := &res[i]; r.Err == nil {
			r.Data, r.Journal, r.Damage = s.open(reqs[i].Claim, r.Data, r.Journal)
		}
	}
	return res, err
}

// Load reads rooms and unseals their data. A failure to unseal becomes that room's error. An archived room is unsealed
// under its original identity.
func (s *sealedStore) Load(ctx context.Context, rooms []wire.RoomID) ([]LoadResult, error) {
	res, err := s.Store.Load(ctx, rooms)
	for i := range res {
		if r := &res[i]; r.Err == nil {
			c := r.Claim
			if o, aside := ReadOrigin(r.Note); aside {
				c = Claim{Room: o.Room, Incarnation: o.Incarnation, Epoch: o.Epoch}
			}
			r.Data, r.Journal, r.Err = s.open(c, r.Data, r.Journal)
		}
	}
	return res, err
}

// open unseals a room's checkpoint and journal.
func (s *sealedStore) open(c Claim, data []byte, j Journal) ([]byte, Journal, error) {
	if data != nil {
		var err error
		is := sealed{room: c.Room, incarnation: c.Incarnation, epoch: c.Epoch}
		if data, err = s.keys.open(is, data); err != nil {
			return nil, Journal{}, damage(0, err)
		}
		if data == nil {
			data = []byte{}
		}
	}
	opened := Journal{Base: j.Base, Entries: make([][]byte, len(j.Entries))}
	for i, e := range j.Entries {
		is := sealed{
			room: c.Room, incarnation: c.Incarnation, epoch: c.Epoch, entry: true, number: j.Base + 1 + uint64(i),
		}
		e, err := s.keys.open(is, e)
		if err != nil {
			return nil, Journal{}, damage(is.number, err)
		}
		opened.Entries[i] = e
	}
	if len(j.Entries) == 0 {
		opened.Entries = nil
	}
	return data, opened, nil
}

// damage returns a *Damage if Mend can repair err. Data that needs another key, or was never sealed, is not damaged.
func damage(entry uint64, err error) error {
	if errors.Is(err, ErrDamaged) {
		return &Damage{Entry: entry, Err: err}
	}
	return err
}
