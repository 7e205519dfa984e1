package gateway

import (
	"testing"
	"unsafe"
)

// There may be hundreds of thousands.
func TestConnectionsAreSmall(t *testing.T) {
	if size := unsafe.Sizeof(conn{}); size > 256 {
		t.Errorf("a connection takes %d bytes, want at most 256", size)
	}
}
