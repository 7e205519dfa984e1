package socket

import (
	"net/netip"
	"testing"
)

func TestCrowdLeavesDownloadsForOthers(t *testing.T) {
	downloads := &newOwner(t, nil).srv.http.static
	admit := func(from string) bool {
		ok, _, _ := downloads.admit(new(acceptedConn), netip.MustParseAddr(from), 16)
		return ok
	}
	n := 0
	for admit("198.51.100.7") {
		n++
	}
	if n != 12 || !admit("203.0.113.1") {
		t.Errorf("one address has %d of 16 connections, or another gets none", n)
	}
}
