package admin

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/trend"
)

// GetTrends returns the last hour of the measurements that the console charts, for one node or the whole cluster.
var GetTrends = route(opshttp.RoleRead, "GET /v1/trends", (*server).trends)

var nodeSamples = readCall("samples", func(s *server, _ context.Context, last trend.Slot) (trend.Samples, error) {
	return s.recorder.Samples(last), nil
})

func (s *server) trends(ctx context.Context, q api.TrendsRequest) (api.Trends, error) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	nodes := s.nodes()
	if q.Node != "" {
		n, err := find(nodes, "node", q.Node)
		if err != nil {
			return api.Trends{}, err
		}
		nodes = []*directory.Node{n}
	}
	var roles []directory.Role
	for _, n := range nodes {
		roles = append(roles, n.Role)
	}
	var samples []trend.Samples
	last := trend.Latest(s.Cluster.Mesh.Clock().At(time.Now()))
	r := reached(atAll(ctx, s, nodeSamples, nodes[:min(len(nodes), maxFleet)], last),
		func(a *api.Relayed[trend.Samples]) { samples = append(samples, a.V) })
	t := trend.Combine(last, roles, samples)
	t.Reached = r
	return t, nil
}
