package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// silentFor is how long nobody must send a type before a build may remove it.
const silentFor = 10 * time.Second

// clientsAdvice follows findings about data that a build rejects. To accept them would only stop the players' games.
const clientsAdvice = `open pages would stop working: keep what they send until they have updated (see "Clients" in the guide "Changing a live game")`

// rejections returns a finding for each change by which the next build would reject a type that clients use.
func (r *run) rejections(ctx context.Context, hosts []api.NodeReport) (found []judge.Finding) {
	if r.undo { // nothing must delay the way back
		return nil
	}
	silentUntil := time.Now().Add(silentFor)
	for _, n := range hosts {
		plan := r.plans[n.Name]
		for _, x := range plan.Rejections {
			f := judge.Finding{Topic: api.Topic{Kind: x.Kind, Event: api.Undecodable, Of: x.Name}, Text: describeRejection(x)}
			calls := callsOf(plan.Vitals, x.Handler)
			if calls == 0 || r.Accept.Has(f.Topic) || slices.Contains(found, f) {
				continue
			}
			// The last deploy may have retired the type in the clients, which went on sending it until they had updated.
			if x.TypeRemoved && wait(ctx, time.Until(silentUntil)) == nil {
				if s, err := r.state(ctx, n.Name); err == nil && callsOf(s.Vitals, x.Handler) == calls {
					continue
				}
			}
			found = append(found, f)
		}
	}
	return found
}

// callsOf returns how often a host has called a handler, also shortly before its last deploy. v may be nil.
func callsOf(v *api.Vitals, h api.Handler) int64 {
	if v == nil {
		return 0
	}
	c := judge.NewTable(v.Counts, v.Inherited)[h.Topic(api.Errors)]
	return c.Events + c.Others
}

func describeRejection(x api.Rejection) string {
	switch {
	case x.TypeRemoved:
		return x.Text + ". Clients still send it, so keep its route"
	case x.Obsolete == "":
		return x.Text + ". Keep the field as it is, and add another"
	}
	return fmt.Sprintf("%s. If it is renamed, keep its old name in a json tag. If it is not, add to the kind: Obsolete: []string{%q}", x.Text, x.Obsolete)
}

// checkFindings returns an error with the findings that the operator has not accepted, or nil.
func (r *run) checkFindings(found []judge.Finding) error {
	err := r.Accept.Check(found...)
	if slices.ContainsFunc(judge.Names(err), judge.RejectsClients) {
		return fmt.Errorf("%w\n%s", err, clientsAdvice)
	}
	return err
}
