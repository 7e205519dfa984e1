package checkpoint

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/actor/spectate"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// MigrationFormat is the version of Migration's encoding.
const MigrationFormat = 1

// Migration is what a live migration transfers in addition to the
// checkpoint. The checkpoint of a journaled room already has most of it.
type Migration struct {
	Format  int              `cbor:"0,keyasint"`
	Base    stream.Origin    `cbor:"1,keyasint"`
	Past    stream.Lineage   `cbor:"2,keyasint,omitempty"`
	Floor   wire.Seq         `cbor:"3,keyasint"`
	Log     []stream.Message `cbor:"4,keyasint,omitempty"`
	Away    []AwayFor        `cbor:"5,keyasint,omitempty"`  // in order of disconnection
	Tick    int64            `cbor:"6,keyasint,omitempty"`  // time of the next tick, in Unix nanoseconds
	Skipped int64            `cbor:"7,keyasint,omitempty"`  // ticks skipped before that one
	Claims  []Claims         `cbor:"8,keyasint,omitempty"`  // of the members that have any
	Behind  []Behind         `cbor:"9,keyasint,omitempty"`  // members with inputs that are not yet durable
	Now     int64            `cbor:"10,keyasint,omitempty"` // room time, in Unix nanoseconds

	Spectators *spectate.Packed `cbor:"80,keyasint,omitempty"`
	Syncs      SyncHistory      `cbor:"81,keyasint,omitempty"`
}

// Behind is the last durable input of a member that has later ones.
type Behind struct {
	_       struct{} `cbor:",toarray"`
	ID      wire.MemberID
	Durable wire.Input
}

// AwayFor is a disconnected member.
type AwayFor struct {
	_   struct{} `cbor:",toarray"`
	ID  wire.MemberID
	For int64 // nanoseconds
}

// DecodeMigration decodes a Migration.
func DecodeMigration(p []byte) (*Migration, error) {
	var b Migration
	if err := codec.Decoding.Unmarshal(p, &b); err != nil {
		return nil, err
	}
	if b.Format != MigrationFormat {
		return nil, fmt.Errorf("migration state has format %d: this build reads %d", b.Format, MigrationFormat)
	}
	return &b, nil
}
