package socket

import (
	"github.com/limpet-games/limpet/gateway/internal/flow"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// The header of a state frame has a type, a handle and flags. Without the flag StateMore, a version follows.
const (
	stateFlagsAt   = 1 + 4
	minStateHeader = stateFlagsAt + 1
	maxStateHeader = minStateHeader + 8
)

func (f *Frame) isState() bool { return f.class == delta || f.class == catchUp }

// isDownload reports whether f is a piece of a state that would occupy a slow path for seconds.
func (f *Frame) isDownload() bool {
	isLargeCatchUp := f.class == catchUp && len(f.b) > flow.FirstWindow
	isLargeDelta := f.class == delta && len(f.b) > wire.MaxPayload
	return isLargeCatchUp || isLargeDelta
}

// stateHeader returns the header of a piece of state.
func (f *Frame) stateHeader() []byte {
	msg := f.payload()
	if wire.StateFlags(msg[stateFlagsAt])&wire.StateMore != 0 {
		return msg[:minStateHeader]
	}
	return msg[:maxStateHeader]
}

// stateBody returns the body of a piece of state.
func (f *Frame) stateBody() []byte { return f.payload()[len(f.stateHeader()):] }

// appendFragment appends a WebSocket frame with a part of the body of f, which is a piece of state.
func (f *Frame) appendFragment(b, part []byte, isLast bool) []byte {
	header := f.stateHeader()
	if !isLast {
		header = header[:minStateHeader]
	}
	b = append(ws.AppendHeader(b, ws.Binary, len(header)+len(part)), header...)
	if !isLast {
		b[len(b)-1] |= byte(wire.StateMore)
	}
	return append(b, part...)
}
