package gateway

import (
	"testing"

	"github.com/limpet-games/limpet/gateway/internal/metrics"
)

// A handshake that is in flight at shutdown must not add a connection that nothing would close.
func TestClosedConnTableRejectsReservedConnections(t *testing.T) {
	var table connTable
	table.init(1, metrics.New(nil).Connections)
	if !table.reserve() {
		t.Fatal("an empty table has no slot")
	}
	if table.reserve() {
		t.Error("a reserved slot does not count towards the limit")
	}
	table.close()
	if table.add(&conn{}) || table.count() != 0 {
		t.Error("a closed table accepts a connection")
	}
	if table.setDraining(false); table.reserve() {
		t.Error("a failed restart reopens a closed table")
	}
}
