package actor

import (
	"testing"
	"unsafe"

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

// Tens of thousands of rooms may do nothing on a host.
func TestRoomIsSmall(t *testing.T) {
	if n := unsafe.Sizeof(Room{}); n > 2040 { // the allocator adds 8 bytes, and its next size is 2,304
		t.Errorf("a room takes %d bytes, want at most 2040", n)
	}
}
