package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
)

// callGatewaySettings is the link call with which a host gets [GatewaySettings] for the backups.
const callGatewaySettings = 0x3c

const (
	gatewaySettingsTimeout = 2 * time.Second // for one gateway
	gatewaysAsked          = 3               // at most, so that those which hang do not hold up a backup
)

// GatewaySettings are what it takes to set a gateway up again. They include secrets. Backups store their JSON.
type GatewaySettings struct {
	Variables    []string          `json:"variables"`              // its flags, as NAME=VALUE
	Files        map[string][]byte `json:"files,omitempty"`        // that those name, by their paths
	Certificates map[string][]byte `json:"certificates,omitempty"` // by their paths within --acme-data
}

// OfferSettings lets the hosts ask for this gateway's settings. A cluster without a secret cannot tell who asks, so settings is
// then told to leave the secrets out. It must be safe for concurrent use. Call OfferSettings before Open.
func (c *Cluster) OfferSettings(settings func(withSecrets bool) GatewaySettings) {
	c.Mesh.Only(directory.RoleHost.String(), callGatewaySettings)
	c.Mesh.OnCall(callGatewaySettings, func(context.Context, *link.Link, []byte) ([]byte, error) {
		return json.Marshal(settings(c.Keys != nil))
	})
}

// GatewaySettings returns the settings of the first gateway, by name, that answers.
func (c *Cluster) GatewaySettings(ctx context.Context) (GatewaySettings, error) {
	var failures []error
	for _, n := range c.Members.View().Nodes {
		if n.Role != directory.RoleGateway || len(failures) == gatewaysAsked {
			continue
		}
		s, err := c.settingsOf(ctx, n)
		if err == nil {
			return s, nil
		}
		failures = append(failures, fmt.Errorf("ask %s for its settings: %w", n.ID.Name(), err))
	}
	if failures == nil {
		return GatewaySettings{}, errors.New("the cluster has no gateway")
	}
	return GatewaySettings{}, errors.Join(failures...)
}

func (c *Cluster) settingsOf(ctx context.Context, n *directory.Node) (s GatewaySettings, err error) {
	ctx, cancel := context.WithTimeout(ctx, gatewaySettingsTimeout)
	defer cancel()
	l, err := c.Mesh.Link(ctx, string(n.ID), n.Link)
	if err != nil {
		return s, err
	}
	reply, err := l.Call(ctx, callGatewaySettings, nil)
	if err == nil {
		err = json.Unmarshal(reply, &s)
	}
	return s, err
}
