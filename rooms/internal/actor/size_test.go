package actor

import (
	"testing"
	"unsafe"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
)

// There may be hundreds of thousands of members on a host.
func TestMemberIsSmall(t *testing.T) {
	if n := unsafe.Sizeof(member.Member{}); n > 112 {
		t.Errorf("a member takes %d bytes, want at most 112", n)
	}
	if n := unsafe.Sizeof(member.Status{}); n > 32 {
		t.Errorf("what operators see of a member takes %d bytes, want at most 32", n)
	}
}

// Tens of thousands of rooms may do nothing on a host. The limits are sizes of the allocator, which adds 8 bytes to a room.
func TestRoomIsSmall(t *testing.T) {
	room, caller, host := unsafe.Sizeof(Room{}), unsafe.Sizeof(call.Caller{}), unsafe.Sizeof(env.Host{})
	if room > 1784 || caller > 416 || host > 80 {
		t.Errorf("a room takes %d, %d and %d bytes, want at most 1784, 416 and 80", room, caller, host)
	}
}
