package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// An archived room (see SetAside) stays in the store unchanged, including its seals, under the name KIND/NAME~aside-N.
// The Origin in its note identifies the original room. It cannot be joined, but it can be loaded, unarchived and
// closed.

// Origin identifies the room that an archived room came from.
type Origin struct {
	Room        wire.RoomID      `json:"room"`
	Incarnation wire.Incarnation `json:"incarnation"`
	Epoch       wire.Epoch       `json:"epoch"`
	At          time.Time        `json:"at"` // when it was archived
	Why         string           `json:"why,omitempty"`
	Note        []byte           `json:"note,omitempty"`   // the room's own note, if it fits
	Expires     time.Time        `json:"expires,omitzero"` // set only for an original; see KeepOriginals
}

const (
	asideMark  = "~aside-"
	originMark = "LMPA" // prefix of an Origin in a note
	maxWhy     = 256    // maximum bytes of Origin.Why
	// maxAppendEntries limits the number of journal entries copied in one call, and appendBytes their approximate size.
	maxAppendEntries = 1024
	appendBytes      = 4 << 20
)

// AsideName returns the name under which SetAside archives an incarnation of a room.
func AsideName(room wire.RoomID, incarnation wire.Incarnation) wire.RoomID {
	suffix := asideMark + strconv.FormatUint(uint64(incarnation), 36)
	name := room.Name()
	return wire.Room(room.Kind(), name[:min(len(name), wire.MaxRoomNameLen-len(suffix))]+suffix)
}

// IsAside reports whether room is the name of an archived room.
func IsAside(room wire.RoomID) bool {
	name := room.Name()
	at := strings.LastIndex(name, asideMark)
	if at < 1 {
		return false
	}
	n, err := strconv.ParseUint(name[at+len(asideMark):], 36, 64)
	return err == nil && n > 0 && n <= maxNumber
}

// ReadOrigin decodes the Origin in an archived room's note, and reports whether the note holds one.
func ReadOrigin(note []byte) (o Origin, is bool) {
	text, is := strings.CutPrefix(string(note), originMark)
	return o, is && json.Unmarshal([]byte(text), &o) == nil
}

func (o Origin) note() ([]byte, error) {
	o.Why = strings.ToValidUTF8(o.Why[:min(len(o.Why), maxWhy)], "")
	raw, err := json.Marshal(o)
	if err == nil && len(raw)+len(originMark) > MaxNoteBytes {
		o.Note = nil
		raw, err = json.Marshal(o)
	}
	return append([]byte(originMark), raw...), err
}

// Unsealed returns the store that s wraps if s was returned by Sealed, and otherwise s.
func Unsealed(s Store) Store {
	if sealed, is := s.(*sealedStore); is {
		return sealed.Store
	}
	return s
}

// ErrUnsaved means that a room cannot be archived because it was never saved.
var ErrUnsaved = errors.New("room has no saved state")

// SetAside archives a room: it copies the room's stored data to a new name, which it returns, and then ends the room as
// Store.Close does. It decodes nothing, so it works for unreadable rooms. c must be the current claim; if there is a
// later one, SetAside returns ErrFenced and leaves the room unchanged. holder must have no lease. SetAside is
// idempotent.
func SetAside(ctx context.Context, s Store, c Claim, holder Holder, why string) (wire.RoomID, error) {
	s = Unsealed(s)
	l, err := loadOne(ctx, s, c.Room)
	_, incomplete := ReadOrigin(l.Note) // see Unarchive: it must not replace its own archive
	switch {
	case err != nil:
		return "", err
	case l.Claim != c || l.Closed:
		return "", ErrFenced
	case l.Data == nil && l.Journal.Last() == 0, incomplete:
		return "", ErrUnsaved
	}
	o := Origin{Room: c.Room, Incarnation: c.Incarnation, Epoch: c.Epoch, At: time.Now().Truncate(time.Second), Why: why, Note: l.Note}
	note, err := o.note()
	if err != nil {
		return "", fmt.Errorf("archive room: %w", err)
	}
	as := AsideName(c.Room, c.Incarnation)
	switch there, err := loadOne(ctx, s, as); {
	case errors.Is(err, ErrNoRoom), errors.Is(err, ErrMissing):
	case err != nil:
		return "", fmt.Errorf("archive room: %w", err)
	case !there.Closed:
		if was, is := ReadOrigin(there.Note); is && was.Room != c.Room { // two long names with the same prefix
			return "", fmt.Errorf("%w: %s", ErrExists, as)
		}
	}
	// With the epoch as its incarnation, the archive replaces what earlier attempts have left.
	to, err := claimOne(ctx, s, ClaimRequest{Room: as, Holder: holder, Nonce: c.Nonce, Incarnation: wire.Incarnation(c.Epoch)})
	if err != nil {
		return "", err
	}
	// Write the note first, so that the archive is never mistaken for a room.
	if err := only(s.Note(ctx, []NoteRequest{{Claim: to, Number: uint64(time.Now().UnixMilli()), Note: note}})); err != nil {
		return "", fmt.Errorf("archive room: %w", err)
	}
	if err = write(ctx, s, to, l.Data, l.Journal); err == nil {
		err = only(s.Close(ctx, []CloseRequest{{Claim: c}}))
	}
	if errors.Is(err, ErrFenced) { // the room is still live, so discard the archive
		err = errors.Join(err, only(s.Close(ctx, []CloseRequest{{Claim: to}})))
	}
	if err != nil {
		return "", fmt.Errorf("archive room: %w", err)
	}
	return as, nil
}

// ArchiveOf returns the name and the note of an archive with a state of a room that has another. Unlike [SetAside], it leaves
// the name of the incarnation's archive free.
func ArchiveOf(l LoadResult, why string) (as wire.RoomID, note []byte, err error) {
	c := l.Claim
	note, err = Origin{Room: c.Room, Incarnation: c.Incarnation, Epoch: c.Epoch, At: time.Now().Truncate(time.Second), Why: why, Note: l.Note}.note()
	return AsideName(c.Room, wire.Incarnation(c.Epoch+1)), note, err
}

// Unarchive puts the archived room as back into service, and returns its original name. The room continues its
// incarnation, by which other rooms and the keys of its tasks know it. An original begins a new one, because its own has
// run on. Unarchive returns ErrExists if a new room has that name, and ErrNoRoom if there is no such archive. It changes
// nothing if the data is unreadable. holder must have no lease, and nonce must be new.
//
// prepare is called before the room can start, with its origin, its new claim, its checkpoint's state (nil if it has none)
// and its journal, to which it may append. It returns the state to store.
//
// Until its data is complete, the room has an Origin in its note, and must not be started. After any other error, such as
// ErrFenced, another call completes it.
func Unarchive(ctx context.Context, s Store, as wire.RoomID, holder Holder, nonce Nonce,
	prepare func(o Origin, c Claim, state []byte, j *Journal) ([]byte, error)) (wire.RoomID, error) {
	l, err := loadOne(ctx, s, as)
	o, is := ReadOrigin(l.Note)
	switch {
	case err != nil:
		return "", err
	case l.Closed || !is:
		return "", ErrNoRoom
	}
	if err := revive(ctx, s, as, o, l, holder, nonce, prepare); err != nil {
		return "", err
	}
	if err := only(s.Close(ctx, []CloseRequest{{Claim: l.Claim}})); err != nil {
		return "", fmt.Errorf("unarchived %s, but could not remove the archive: %w", o.Room, err)
	}
	return o.Room, nil
}

// Reopen is like Unarchive, for a room's data that the caller has, unsealed. If that is the last state of its incarnation,
// set final, and the room continues the incarnation.
func Reopen(ctx context.Context, s Store, l LoadResult, final bool, holder Holder, nonce Nonce,
	prepare func(o Origin, c Claim, state []byte, j *Journal) ([]byte, error)) error {
	o := Origin{Room: l.Claim.Room, Incarnation: l.Claim.Incarnation, Epoch: l.Claim.Epoch, At: time.UnixMilli(int64(l.Claim.Epoch))}
	if !final {
		o.Expires = o.At // like an original
	}
	return revive(ctx, s, "", o, l, holder, nonce, prepare)
}

// revive writes l under the name of its origin. as is the archive that l was loaded from, or "".
func revive(ctx context.Context, s Store, as wire.RoomID, o Origin, l LoadResult, holder Holder, nonce Nonce,
	prepare func(o Origin, c Claim, state []byte, j *Journal) ([]byte, error)) (err error) {
	var head Header
	var state, data []byte
	if l.Data != nil {
		if head, state, err = Decode(l.Data, o.Room.Kind(), 0); err != nil {
			return fmt.Errorf("read archived room: %w", err)
		}
	}
	to, done, err := reopen(ctx, s, as, o, holder, nonce)
	if err != nil || done {
		return err
	}
	if state, err = prepare(o, to, state, &l.Journal); err == nil && l.Data != nil {
		head.Incarnation, head.Epoch, head.Seq = to.Incarnation, to.Epoch, 1
		data, err = Encode(head, state)
	}
	if err == nil {
		err = write(ctx, s, to, data, l.Journal)
	}
	if err == nil && as != "" { // the archive may have been deleted or replaced since it was loaded
		err = stillOpen(ctx, s, l.Claim)
	}
	if err == nil {
		err = only(s.Note(ctx, []NoteRequest{{Claim: to, Number: 2}}))
	}
	if err != nil {
		return fmt.Errorf("unarchive room: %w", err)
	}
	return nil
}

// reopen claims the name of an archived room again, and marks the room as incomplete. It reports done instead if an earlier
// call of Unarchive has only failed to remove the archive.
//
// The room cannot start between any two of its writes: it is reserved until it has data, and marked from before then.
func reopen(ctx context.Context, s Store, as wire.RoomID, o Origin, holder Holder, nonce Nonce) (c Claim, done bool, err error) {
	l, err := loadOne(ctx, Unsealed(s), o.Room)
	if err != nil && !errors.Is(err, ErrNoRoom) && !errors.Is(err, ErrMissing) {
		return c, false, err
	}
	restore := func(from Claim) (Claim, error) {
		c, err := claimOne(ctx, s, ClaimRequest{Room: o.Room, Holder: holder, Nonce: nonce, Floor: from.Epoch, Incarnation: from.Incarnation, Restore: true})
		if errors.Is(err, ErrNoRoom) { // the name was claimed in between
			err = ErrFenced
		}
		return c, err
	}
	mark, incomplete := ReadOrigin(l.Note)
	switch c = l.Claim; {
	case l.Closed || l.Data == nil && l.Journal.Last() == 0:
	case incomplete && mark.Why == string(as) && mark.At.Equal(o.At):
		if c, err = restore(c); err == nil { // the other call may have finished before it was fenced
			l, err = loadOne(ctx, Unsealed(s), o.Room)
			_, incomplete = ReadOrigin(l.Note)
		}
		return c, !incomplete, err
	case !incomplete && c.Incarnation == o.Incarnation && c.Epoch > o.Epoch && as == AsideName(o.Room, o.Incarnation):
		return c, true, nil
	}
	// The first claim takes the name and a new epoch. Only the second can choose the incarnation.
	c, err = claimOne(ctx, s, ClaimRequest{Room: o.Room, Holder: holder, Nonce: nonce ^ 1<<40, Mode: wire.ModeCreate, Floor: o.Epoch, Reserve: true})
	if errors.As(err, new(*HeldError)) { // a host has tried to start a record without data, and will release it
		err = ErrFenced
	}
	if err != nil {
		return c, false, err
	}
	if o.Expires.IsZero() {
		c.Incarnation = o.Incarnation
	}
	if c, err = restore(c); err != nil {
		return c, false, err
	}
	note, err := Origin{Room: c.Room, Incarnation: c.Incarnation, Epoch: c.Epoch, At: o.At, Why: string(as)}.note()
	if err == nil {
		err = only(s.Note(ctx, []NoteRequest{{Claim: c, Number: 1, Note: note}}))
	}
	return c, false, err
}

// stillOpen returns ErrFenced unless c is the claim of an open room.
func stillOpen(ctx context.Context, s Store, c Claim) error {
	l, err := loadOne(ctx, Unsealed(s), c.Room)
	if err == nil && (l.Closed || l.Claim != c) {
		return ErrFenced
	}
	return err
}

// write stores a room's checkpoint and journal under a new claim.
func write(ctx context.Context, s Store, c Claim, data []byte, j Journal) error {
	if data != nil { // a copy of what a store has accepted is never too large
		if err := only(s.Save(ctx, []SaveRequest{{Claim: c, Seq: 1, Data: data, Journal: j.Base, Extra: len(data)}})); err != nil {
			return err
		}
	}
	first := j.Base + 1
	for rest := j.Entries; len(rest) > 0; {
		n, size := 0, 0
		for n < min(len(rest), maxAppendEntries) && (n == 0 || size+len(rest[n]) <= appendBytes) {
			size += len(rest[n])
			n++
		}
		if err := only(s.Append(ctx, []AppendRequest{{Claim: c, First: first, Entries: rest[:n]}})); err != nil {
			return err
		}
		first, rest = first+uint64(n), rest[n:]
	}
	return nil
}

func loadOne(ctx context.Context, s Store, room wire.RoomID) (l LoadResult, err error) {
	l, err = LoadOne(ctx, s, room)
	if err := cmp.Or(err, l.Err); err != nil {
		return l, fmt.Errorf("load %s: %w", room, err)
	}
	return l, nil
}

func claimOne(ctx context.Context, s Store, r ClaimRequest) (Claim, error) {
	all, err := s.Claim(ctx, []ClaimRequest{r})
	if err == nil {
		err = all[0].Err
	}
	if err != nil {
		return Claim{}, fmt.Errorf("claim %s: %w", r.Room, err)
	}
	return all[0].Claim, nil
}

// only returns the error of a call with a single request.
func only(errs []error, err error) error {
	if err == nil && len(errs) > 0 {
		err = errs[0]
	}
	return err
}

// ListAside returns up to most archived rooms, sorted by name. It scans the whole store.
func ListAside(ctx context.Context, s Store, most int) (found []Kept, err error) {
	s = Unsealed(s)
	for cursor := ""; ; {
		page, next, err := s.List(ctx, cursor, listPage)
		if err != nil {
			return nil, fmt.Errorf("list archived rooms: %w", err)
		}
		for _, e := range page {
			room := e.Claim.Room
			if e.Closed || !IsAside(room) || len(found) >= most || slices.ContainsFunc(found, func(k Kept) bool { return k.As == room }) {
				continue
			}
			l, err := loadOne(ctx, s, room)
			if err != nil && !errors.Is(err, ErrNoRoom) && !errors.Is(err, ErrMissing) {
				return nil, fmt.Errorf("list archived rooms: %w", err)
			}
			if o, is := ReadOrigin(l.Note); is {
				o.Note = nil
				found = append(found, Kept{As: room, Bytes: e.Bytes, Origin: o})
			}
		}
		if cursor = next; cursor == "" {
			slices.SortFunc(found, func(a, b Kept) int { return strings.Compare(string(a.As), string(b.As)) })
			return found, nil
		}
	}
}

// listPage is the number of rooms listed per call.
const listPage = 1000

// Kept describes an archived room.
type Kept struct {
	As    wire.RoomID `json:"as"`
	Bytes int64       `json:"bytes"`
	Origin
}
