package daemon

import (
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/wire"
)

const gatewaySuffix = "-gateway"

// GatewayName returns the default name of a gateway on a machine. A room host's default name is the machine's.
func GatewayName(machine string) string {
	return machine[:min(len(machine), wire.MaxRoomNameLen-len(gatewaySuffix))] + gatewaySuffix
}

// KeepMachineName names a gateway without --name after its machine if its certificate has that name.
func (c *ClusterFlags) KeepMachineName() {
	in, err := certs.NameIn(c.Cert) // a bad certificate is reported when it is loaded
	if err == nil && in.Node == flags.HostName() {
		c.Name = flags.HostName()
	}
}
