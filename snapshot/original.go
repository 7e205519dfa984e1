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

// IsOriginal reports whether room has the name of an archive that KeepOriginal has written.
func IsOriginal(room wire.RoomID) bool {
	return IsAside(room) && strings.HasSuffix(room.Name()[:strings.LastIndex(room.Name(), asideMark)]+asideMark, originalMark)
}

// originalNames returns the names for a room's originals.
func originalNames(room wire.RoomID) (names []wire.RoomID) {
	name, first := room.Name(), uint64(1)
	if fits := wire.MaxRoomNameLen - len(originalMark) - len("1234567"); len(name) > fits {
		name, first = name[:fits], 1+maxOriginals*uint64(crc32.ChecksumIEEE([]byte(name))) // long names may share a prefix
	}
	for i := range uint64(maxOriginals) {
		names = append(names, wire.Room(room.Kind(), name+originalMark+strconv.FormatUint(first+i, 36)))
	}
	return names
}

// KeepOriginal archives a checkpoint, which may be nil, and its journal, without changing the room that o identifies. It
// returns the archive's name. The data must not be sealed. o.Expires must be set, holder must have no lease, and nonce
// must be new.
//
// A room has at most four originals; a further one replaces the fourth. Data that is already kept is not copied again, so
// the call can be retried after any error.
func KeepOriginal(ctx context.Context, s Store, o Origin, data []byte, j Journal, holder Holder, nonce Nonce) (wire.RoomID, error) {
	names := originalNames(o.Room)
	there, err := s.Load(ctx, names)
	if err != nil {
		return "", fmt.Errorf("load originals: %w", err)
	}
	i, kept, err := chooseOriginal(there, o, data, j)
	if kept || err != nil {
		return names[i], err
	}
	if sealed, is := s.(*sealedStore); is { // under the room's identity, like any archive
		s = sealed.Store
		if data, j, err = sealed.seal(Claim{Room: o.Room, Incarnation: o.Incarnation, Epoch: o.Epoch}, data, j); err != nil {
			return "", fmt.Errorf("seal original: %w", err)
		}
	}
	note, err := o.note()
	if old := there[i]; err == nil && old.Claim.Epoch > 0 && !old.Closed {
		err = only(s.Close(ctx, []CloseRequest{{Claim: old.Claim}}))
	}
	var c Claim
	if err == nil {
		c, err = claimOne(ctx, s, ClaimRequest{Room: names[i], Holder: holder, Nonce: nonce, Mode: wire.ModeCreate})
	}
	if err == nil {
		err = only(s.Note(ctx, []NoteRequest{{Claim: c, Number: 1, Note: note}}))
	}
	if err == nil {
		err = write(ctx, s, c, data, j)
	}
	if err != nil {
		return "", fmt.Errorf("write original: %w", err)
	}
	return names[i], nil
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
