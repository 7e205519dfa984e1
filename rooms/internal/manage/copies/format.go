package copies

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file has the stored format of copies. The key describes a copy, so that choosing one reads no data:
//
//	CAUSE.CHANGE.TIME.SAVED.INCARNATION.CHECKSUM
//
// Numbers are in base 36, and times in Unix milliseconds. The data is a storedCopy in CBOR.
//
// The copy of an edit is stored before the edit is. Until that is durable, the room also has a mark:
//
//	unconfirmed-TIME

const markPrefix = "unconfirmed-"

// Copy is an earlier state of a room, with its data, which is not sealed.
type Copy struct {
	api.StoredCopy
	Cause  api.Cause
	Change string          // the ID; for Keep, empty means this host's deploy
	Why    string          // for operators
	Edit   json.RawMessage // with api.CauseEdit, what the operator has changed
	Time   time.Time       // set by Load

	packedEdit []byte // see setEdit
}

// Stored returns the part of a loaded room that a copy has.
func Stored(l snapshot.LoadResult) api.StoredCopy {
	return api.StoredCopy{Claim: l.Claim, Data: l.Data, Journal: l.Journal, Note: l.Note}
}

// Loaded returns the copy as if it had been loaded from the store.
func (c Copy) Loaded() snapshot.LoadResult {
	return snapshot.LoadResult{Claim: c.Claim, Data: c.Data, Journal: c.Journal, Note: c.Note}
}

func isEmpty(c api.StoredCopy) bool { return c.Data == nil && len(c.Journal.Entries) == 0 }

func checksum(c api.StoredCopy) uint32 {
	sum := crc32.ChecksumIEEE(c.Data)
	for _, e := range c.Journal.Entries {
		sum = crc32.Update(sum, crc32.IEEETable, e)
	}
	return sum
}

type storedCopy struct {
	Epoch   wire.Epoch `cbor:"1,keyasint"`
	Data    []byte     `cbor:"2,keyasint,omitempty"`
	Base    uint64     `cbor:"3,keyasint,omitempty"`
	Entries [][]byte   `cbor:"4,keyasint,omitempty"`
	Note    []byte     `cbor:"5,keyasint,omitempty"`
	Why     []byte     `cbor:"6,keyasint,omitempty"`
	Edit    []byte     `cbor:"7,keyasint,omitempty"`

	PackedEdit []byte `cbor:"8,keyasint,omitempty"` // in place of a large Edit, compressed with zstd
}

func (c Copy) encode() ([]byte, error) {
	return cbor.Marshal(storedCopy{c.Claim.Epoch, c.Data, c.Journal.Base, c.Journal.Entries, c.Note, []byte(wire.Clip(c.Why, maxText)), c.Edit, c.packedEdit})
}

// entry is a copy without its data.
type entry struct {
	api.Copy
	room        wire.RoomID
	incarnation wire.Incarnation
	checksum    uint32
	unconfirmed bool // its edit may not have taken effect
}

// ofDeploy reports whether the copy marks where another deploy has taken the room over.
func (e entry) ofDeploy() bool { return e.Cause == api.CauseDeploy || e.Cause == api.CauseLoss }

// ofMessages reports whether the copy is from before or after the messages of another build.
func (e entry) ofMessages() bool { return e.Cause == api.CauseMessage || e.Cause == api.CauseMessaged }

// hasEdit reports whether an operator's edit is stored with the copy.
func (e entry) hasEdit() bool { return e.Cause == api.CauseEdit && e.Change != "" }

// mark is like inStore, for the mark of an unconfirmed edit.
func (e entry) mark(data []byte) snapshot.Copy {
	return snapshot.Copy{Room: e.room, Key: markPrefix + strconv.FormatInt(e.Time.UnixMilli(), 36), Expires: e.Expires, Data: data}
}

func (e entry) inStore(data []byte) snapshot.Copy {
	return snapshot.Copy{Room: e.room, Key: e.Key, Expires: e.Expires, Data: data}
}

func (e entry) formatKey() string {
	parts := []string{string(e.Cause), e.Change}
	for _, n := range []int64{e.Time.UnixMilli(), e.Saved.UnixMilli(), int64(e.incarnation), int64(e.checksum)} {
		parts = append(parts, strconv.FormatInt(n, 36))
	}
	return strings.Join(parts, ".")
}

// parseKey ignores the further parts that a later release may add.
func parseKey(c snapshot.Copy) (e entry, err error) {
	parts := strings.Split(c.Key, ".")
	var n [4]int64
	if len(parts) < 2+len(n) {
		return e, fmt.Errorf("a copy of %s has the invalid key %.80q", c.Room, c.Key)
	}
	for i := range n {
		if n[i], err = strconv.ParseInt(parts[2+i], 36, 64); err != nil {
			return e, fmt.Errorf("key of a copy of %s: %w", c.Room, err)
		}
	}
	e.Copy = api.Copy{Key: c.Key, Cause: api.Cause(parts[0]), Change: parts[1], Time: time.UnixMilli(n[0]).UTC(),
		Saved: time.UnixMilli(n[1]).UTC(), Expires: c.Expires.UTC()}
	e.room, e.incarnation, e.checksum = c.Room, wire.Incarnation(n[2]), uint32(n[3])
	return e, nil
}

func (e entry) decode(data []byte) (Copy, error) {
	var s storedCopy
	if err := cbor.Unmarshal(data, &s); err != nil {
		return Copy{}, fmt.Errorf("the copy of %s is damaged: %w", e.room, err)
	}
	room := api.StoredCopy{Claim: snapshot.Claim{Room: e.room, Incarnation: e.incarnation, Epoch: s.Epoch}, Data: s.Data,
		Journal: snapshot.Journal{Base: s.Base, Entries: s.Entries}, Note: s.Note}
	if checksum(room) != e.checksum {
		return Copy{}, fmt.Errorf("the copy of %s is damaged: its checksum differs", e.room)
	}
	edit, err := s.edit()
	if err != nil {
		return Copy{}, fmt.Errorf("the edit in the copy of %s is damaged: %w", e.room, err)
	}
	return Copy{StoredCopy: room, Cause: e.Cause, Change: e.Change, Why: string(s.Why), Edit: edit, Time: e.Time}, nil
}

// SavedAt returns the time of a room's last write.
func SavedAt(c api.StoredCopy) (time.Time, error) {
	if n := len(c.Journal.Entries); n > 0 {
		last, err := journal.Decode(0, c.Journal.Entries[n-1])
		return last.Now, err
	}
	_, state, err := snapshot.Decode(c.Data, c.Claim.Room.Kind(), 0)
	if err != nil {
		return time.Time{}, err
	}
	at, _, err := envelope.OpenState(state)
	return at, err
}

// Encode returns a copy whose checkpoint has the given body.
func Encode(c snapshot.Claim, version uint32, at time.Time, body []byte) (api.StoredCopy, error) {
	head := snapshot.Header{Kind: c.Room.Kind(), StateVersion: version, Incarnation: c.Incarnation, Epoch: c.Epoch, Seq: 1}
	data, err := snapshot.Encode(head, envelope.SealState(nil, at, body))
	return api.StoredCopy{Claim: c, Data: data}, err
}
