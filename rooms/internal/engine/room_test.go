package engine

import (
	"strings"
	"testing"
	"unsafe"

	"github.com/rs/zerolog"
)

func TestLogLinesNameTheirRoom(t *testing.T) {
	var b strings.Builder
	r := &room{host: &Host{log: zerolog.New(&b)}, id: "tally/one"}
	r.claim.Epoch = 7
	r.log().Info().Msg("hello")
	if got, want := b.String(), `{"level":"info","room":"tally/one","epoch":7,"message":"hello"}`+"\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Tens of thousands of rooms may do nothing on a host.
func TestRoomIsSmall(t *testing.T) {
	if n := unsafe.Sizeof(room{}); n > 1528 { // the allocator adds 8 bytes, and its next size is 1,792
		t.Errorf("a room takes %d bytes, want at most 1528", n)
	}
}
