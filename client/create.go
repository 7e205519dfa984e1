package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"

	"github.com/limpet-games/limpet/wire"
)

// settingsPart is how many bytes of settings a frame carries.
const settingsPart = 16_000

// creation is the part of a call of Create that precedes its join.
type creation struct {
	id       wire.Instance
	settings []byte
}

// Create creates a room with settings for its kind's rooms.OnCreate, at most wire.MaxPayload bytes of JSON, and joins it
// as [Client.Join] does. If name is empty, the server chooses one that cannot be guessed. If the connection is lost
// meanwhile, Create continues on the next one, and creates no second room.
func (c *Client) Create(ctx context.Context, kind, name string, settings, data []byte) (*Room, error) {
	if len(settings) > wire.MaxPayload {
		e := wire.Refuse(wire.CodeTooBig, fmt.Sprintf("settings of %d bytes: want at most %d", len(settings), wire.MaxPayload))
		return nil, fmt.Errorf("create room of kind %s: %w", kind, e)
	}
	made := &creation{settings: bytes.Clone(settings)}
	rand.Read(made.id[:])
	return c.join(ctx, &Room{c: c, mode: wire.ModeCreate, kind: kind, name: name, data: bytes.Clone(data), creation: made})
}

// appendCreation appends the frames that create the room.
func (r *Room) appendCreation(frames [][]byte, ref uint32) [][]byte {
	settings := r.creation.settings
	for at := 0; at == 0 || at < len(settings); at += settingsPart {
		part := settings[at:min(at+settingsPart, len(settings))]
		frames = append(frames, wire.Settings{Ref: ref, ID: r.creation.id, Name: r.name, Part: part}.Append(nil))
	}
	return append(frames, wire.Join{Ref: ref, Mode: wire.ModeCreate, Kind: r.kind, Data: r.data, JoinKey: r.key}.Append(nil))
}
