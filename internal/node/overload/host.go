package overload

import (
	"context"
	"encoding/json"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
)

// callCPU asks a host for its report, as JSON. The request is one byte: the load of that host's CPUs in percent.
const callCPU uint8 = 0x66

type report struct {
	pressure.CPU
	StoreDown bool `json:"store_down,omitempty"`
}

// Host reports a host's CPU time to the gateways, and tells its Pacer what they make of it.
type Host struct {
	CPU       func() pressure.CPU
	StoreDown func() bool // for all rooms
	// AwaitTurn must wait as long as a room would for the CPU: gateways tell from the response time whether the host is starved.
	AwaitTurn func(context.Context)
	Pacer     *Pacer
}

// Serve makes h respond to the gateways.
func (h Host) Serve(m *link.Mesh) { m.OnCall(callCPU, h.handle) }

func (h Host) handle(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	if len(body) > 0 {
		h.Pacer.report(time.Now(), float64(body[0])/100)
	}
	h.AwaitTurn(ctx)
	return json.Marshal(report{h.CPU(), h.StoreDown()})
}
