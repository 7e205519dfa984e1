package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// An original is a copy of a room's data that a host has archived before overwriting it. Unlike other archives it
// expires, and its room keeps running. Its name is KIND/NAME~original~aside-N, so earlier releases take it for an
// ordinary archive.

const (
	originalMark = "~original" + asideMark
	// maxOriginals is the number of originals per room. The first are the ones that have the lost data, so only the last
	// is ever replaced.
	maxOriginals = 4
)

// IsOriginal reports whether room has the name of an archive that KeepOriginals has written.
func IsOriginal(room wire.RoomID) bool {
	return IsAside(room) && strings.HasSuffix(room.Name()[:strings.LastIndex(room.Name(), asideMark)]+asideMark, originalMark)
}

// OriginalNames returns the names under which KeepOriginals archives a room. Rooms with long names may share them.
func OriginalNames(room wire.RoomID) (names []wire.RoomID) {
	name, first := room.Name(), uint64(1)
	if fits := wire.MaxRoomNameLen - len(originalMark) - len("1234567"); len(name) > fits {
		name, first = name[:fits], 1+maxOriginals*uint64(crc32.ChecksumIEEE([]byte(name))) // long names may share a prefix
	}
	for i := range uint64(maxOriginals) {
		names = append(names, wire.Room(room.Kind(), name+originalMark+strconv.FormatUint(first+i, 36)))
	}
	return names
}

// OriginalRequest archives a checkpoint, which may be nil, and its journal. Neither may be sealed.
type OriginalRequest struct {
	Origin  Origin // Expires must be set
	Data    []byte
	Journal Journal
	Nonce   Nonce // must be new
}

// OriginalResult is the name of an original, or the reason why it is not complete.
type OriginalResult struct {
	As  wire.RoomID
	Err error
}

// KeepOriginals archives originals, without changing their rooms. holder must have no lease.
//
// A room has at most four originals; a further one replaces the fourth. Data that is already kept is not copied again, so
// a request can be retried after any error.
func KeepOriginals(ctx context.Context, s Store, holder Holder, reqs []OriginalRequest) ([]OriginalResult, error) {
	var names []wire.RoomID
	for _, r := range reqs {
		names = append(names, OriginalNames(r.Origin.Room)...)
	}
	there, err := s.Load(ctx, names)
	if err != nil {
		return nil, fmt.Errorf("load originals: %w", err)
	}
	results := make([]OriginalResult, len(reqs))
	var copies []*originalCopy
	for i, r := range reqs {
		n, kept, err := chooseOriginal(there[i*maxOriginals:][:maxOriginals], r.Origin, r.Data, r.Journal)
		n += i * maxOriginals
		if results[i] = (OriginalResult{names[n], err}); kept || err != nil {
			continue
		}
		c := &originalCopy{OriginalRequest: r, OriginalResult: &results[i], old: there[n]}
		c.note, c.Err = r.Origin.note()
		if sealed, is := s.(*sealedStore); is && c.Err == nil { // under the room's identity, like any archive
			o := r.Origin
			c.Data, c.Journal, c.Err = sealed.seal(Claim{Room: o.Room, Incarnation: o.Incarnation, Epoch: o.Epoch}, r.Data, r.Journal)
		}
		copies = append(copies, c)
	}
	writeOriginals(ctx, Unsealed(s), holder, copies)
	return results, nil
}

// originalCopy is an original that is being written.
type originalCopy struct {
	OriginalRequest
	*OriginalResult
	old   LoadResult // what it replaces
	note  []byte
	claim Claim
}

// writeOriginals writes each copy, or sets its Err.
func writeOriginals(ctx context.Context, s Store, holder Holder, copies []*originalCopy) {
	copyStep(ctx, copies, s.Close, func(c *originalCopy) (CloseRequest, bool) {
		return CloseRequest{Claim: c.old.Claim}, c.old.Claim.Epoch > 0 && !c.old.Closed
	}, setErr)
	copyStep(ctx, copies, s.Claim, func(c *originalCopy) (ClaimRequest, bool) {
		return ClaimRequest{Room: c.As, Holder: holder, Nonce: c.Nonce, Mode: wire.ModeCreate}, true
	}, func(c *originalCopy, r ClaimResult) { c.claim, c.Err = r.Claim, r.Err })
	copyStep(ctx, copies, s.Note, func(c *originalCopy) (NoteRequest, bool) {
		return NoteRequest{Claim: c.claim, Number: 1, Note: c.note}, true
	}, setErr)
	copyStep(ctx, copies, s.Save, func(c *originalCopy) (SaveRequest, bool) {
		return SaveRequest{Claim: c.claim, Seq: 1, Data: c.Data, Journal: c.Journal.Base}, c.Data != nil
	}, setErr)
	for _, c := range copies {
		if c.Err == nil {
			c.Err = write(ctx, s, c.claim, nil, c.Journal)
		}
	}
}

func setErr(c *originalCopy, err error) { c.Err = err }

// copyStep makes one call for the copies that need it and have not failed.
func copyStep[Q, R any](ctx context.Context, copies []*originalCopy, call func(context.Context, []Q) ([]R, error),
	request func(*originalCopy) (Q, bool), done func(*originalCopy, R)) {
	var reqs []Q
	var of []*originalCopy
	for _, c := range copies {
		if q, needed := request(c); needed && c.Err == nil {
			reqs, of = append(reqs, q), append(of, c)
		}
	}
	if len(reqs) == 0 {
		return
	}
	results, err := call(ctx, reqs)
	for i, c := range of {
		if c.Err = err; err == nil {
			done(c, results[i])
		}
	}
}

// chooseOriginal returns the index of the original that has the given data, or else of the one to write.
func chooseOriginal(there []LoadResult, o Origin, data []byte, j Journal) (i int, kept bool, err error) {
	free := len(there) - 1
	for i, l := range slices.Backward(there) {
		was, _ := ReadOrigin(l.Note)
		n := len(l.Journal.Entries)
		switch {
		case errors.Is(l.Err, ErrUnknown):
			return 0, false, fmt.Errorf("load originals: %w", l.Err)
		case l.Closed || errors.Is(l.Err, ErrNoRoom), l.Err == nil && l.Data == nil && n == 0:
			free = i
		case l.Err != nil || was.Incarnation != o.Incarnation || was.Expires.Before(o.Expires.Add(-time.Hour)):
		case bytes.Equal(l.Data, data) && n <= len(j.Entries) && slices.EqualFunc(l.Journal.Entries, j.Entries[:n], bytes.Equal):
			return i, n == len(j.Entries), nil // otherwise an earlier call was interrupted
		}
	}
	return free, false, nil
}
