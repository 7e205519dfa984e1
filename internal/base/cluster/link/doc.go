// Package link connects the processes of a cluster. A link is a long-lived connection that carries one-way messages and
// calls: over TCP, or through shared memory within one machine. Each pair of communicating nodes has one.
//
// Both ends of a link authenticate their cluster and their process (NAME#BOOT). Messages on one link arrive in order. A
// busy link needs few system calls: frames are batched while a write is in flight, and for up to 1 ms when there are
// many one-way messages. Calls, responses and messages on an idle link are never delayed. A link that is silent for
// four heartbeats is closed.
//
// After the handshake, a frame is
//
//	u32 length of the rest | u8 kind | body
//
// with big-endian integers. Kinds below 0x10 are reserved for the link itself.
package link

import (
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// The link's own kinds.
const (
	kindCall  uint8 = 0x01 // u64 id | u32 timeout ms | u8 kind | rest body
	kindReply uint8 = 0x02 // u64 id | rest body
	kindError uint8 = 0x03 // u64 id | u16 code | u32 retry ms | str16 text | str8 reason
	kindPing  uint8 = 0x04 // u64 the store's time in Unix nanoseconds, or empty
	firstFree uint8 = 0x10
)

// MaxFrame is the maximum size of a frame, in bytes.
const MaxFrame = 4 << 20

// Errors of links.
var (
	ErrClosed = errors.New("link is closed")
	ErrFull   = errors.New("link send queue is full")
	errSilent = errors.New("nothing received for four heartbeats")
)

// OtherNodeError reports that a different process than the requested one serves the address. If it has the same name,
// the requested process is gone.
type OtherNodeError struct{ Want, Got string }

// Error implements error.
func (e *OtherNodeError) Error() string {
	return fmt.Sprintf("found node %s, want %s", e.Got, e.Want)
}

// Refused reports whether err proves that no process listens at the address.
func Refused(err error) bool { return socket.Refused(err) }
