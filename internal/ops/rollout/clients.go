package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/state/loss"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// silentFor is how long nobody must send a type before a build may remove it.
const silentFor = 10 * time.Second

// clientsAdvice follows findings about data that a build rejects. To accept them stops the players' games.
const clientsAdvice = `open pages would stop working: keep what they send and read until they have updated (see "Clients" in the guide "Changing a live game")`

// rejections returns a finding for each change by which the next build would reject a type that clients use, or take a shared
// field from clients that are in a room.
func (r *run) rejections(ctx context.Context, hosts []api.NodeReport) (found []judge.Finding) {
	if r.undo { // nothing must delay the way back
		return nil
	}
	silentUntil := time.Now().Add(silentFor)
	for _, n := range hosts {
		plan := r.plans[n.Name]
		for _, x := range plan.Rejections {
			f := judge.New(callstats.Undecodable, x.Kind, describeRejection(x))
			calls := callsOf(plan.Vitals, x.Handler)
			inUse := calls > 0
			if x.Name == api.SharedState {
				inUse = plan.Vitals.Kind(x.Kind).Members > 0
			}
			if !inUse || r.Accept.Has(f.Topic) || slices.Contains(found, f) {
				continue
			}
			// The last deploy may have retired the type in the clients, which went on sending it until they had updated.
			if x.TypeRemoved && wait(ctx, time.Until(silentUntil)) == nil {
				if s, err := r.state(ctx, n.Name); err == nil && callsOf(s.Vitals, x.Handler) == calls {
					continue
				}
			}
			found = append(found, f)
			if x.Obsolete != "" {
				r.obsolete[x.Kind] = append(r.obsolete[x.Kind], x.Obsolete)
			}
		}
	}
	return found
}

// callsOf returns how often a host has called a handler, also shortly before its last deploy. v may be nil.
func callsOf(v *api.Vitals, h callstats.Handler) int64 {
	if v == nil {
		return 0
	}
	c := judge.NewTable(v.Counts, v.Inherited)[h.Topic(callstats.Errors)]
	return c.Events + c.Others
}

// keepName says how a renamed field stays the same for the store and for clients.
const keepName = `If it is renamed, give it its old name in the tag json:"OLD,renamed"`

func describeRejection(x api.Rejection) string {
	switch {
	case x.Name == api.SharedState:
		return fmt.Sprintf("%s. %s. If no client reads it, add %q to Kind.Obsolete", x.Text, keepName, x.Obsolete)
	case x.TypeRemoved:
		return x.Text + ". Clients still send it, so keep its route"
	case x.Obsolete == "":
		return x.Text + ". Keep the field as it is, and add another"
	}
	return fmt.Sprintf("%s. %s. If it is not, add %q to Kind.Obsolete", x.Text, keepName, x.Obsolete)
}

// checkFindings reports the accepted findings, once each, and returns the others as an error.
func (r *run) checkFindings(found []judge.Finding) error {
	for _, f := range found {
		if r.Accept.Has(f.Topic) && r.isNews(judge.Name(f.Topic)) {
			r.report.linef("accepted: %s", f)
		}
	}
	err := r.Accept.Check(found...)
	if slices.ContainsFunc(judge.Names(err), judge.RejectsClients) {
		return fmt.Errorf("%w\n%s", err, clientsAdvice)
	}
	return err
}

// withObsolete ends a refusal with one line of code for each kind, which answers both the rehearsal and the check of the clients.
func (r *run) withObsolete(refusal error) error {
	if len(r.obsolete) == 0 {
		return refusal
	}
	return &judge.Halt{Text: loss.WithObsolete(refusal.Error(), r.obsolete), Names: judge.Names(refusal)}
}
