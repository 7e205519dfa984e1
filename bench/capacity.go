//go:build linux

package main

import "context"

// The constants of the formulas in docs/operations/scaling.md.
const (
	memberKiB    = 1.4
	memberTLSKiB = 15
	roomKiB      = 30 // beside twice its state
	processMiB   = 15
	savedKiB     = 1.5 // of a saved room in Redis, beside its state
)

// need is what a cluster needs while it plays a plan.
type need struct {
	What   string  `json:"what"`
	Cores  float64 `json:"cores"`
	MiB    float64 `json:"mib"`       // of gateways and hosts, without the kernel's sockets
	Stored float64 `json:"redis_mib"` // beyond an empty Redis
}

// needOf computes the need by the formulas. delivery is the CPU time of a message to a member, in us.
func needOf(p plan, delivery float64) need {
	members, rooms, state := float64(p.members()), float64(p.rooms()), float64(p.Size)/1024
	member := memberKiB
	if p.TLS {
		member = memberTLSKiB
	}
	return need{
		What:   "by the formulas",
		Cores:  members * max(p.Rate, float64(p.Tick*p.Messages)) * delivery / 1e6,
		MiB:    (members*member+rooms*(roomKiB+2*state))/1024 + processMiB*float64(1+p.Gateways),
		Stored: rooms * (savedKiB + state) / 1024,
	}
}

// sampleShare is the part of the clients, one in so many, that plays first, to tell what a delivery costs on this
// machine.
const sampleShare = 4

// capacityCommand runs a plan with few clients, predicts from that what it needs with all, and measures that.
func capacityCommand(r *runner, f *flags) action {
	return r.scenarioFlags(f, f.peek("scenario", "arena"), nil, func(ctx context.Context, o scenarioOptions) error {
		few := o.plan
		few.Clients = max(1, o.Clients/sampleShare)
		sample, err := r.undisturbed(ctx, "limpet", few)
		if err != nil {
			return err
		}
		r.progress.line("%d clients: %.1f us per delivery", few.Clients, sample.CPU)
		needs := []need{needOf(o.plan, sample.CPU)}
		whole, err := r.undisturbed(ctx, "limpet", o.plan)
		if err == nil {
			needs = append(needs, need{What: "measured", Cores: whole.CPUShare / 100, Stored: whole.StoreMiB})
			for _, proc := range whole.Processes {
				needs[1].MiB += proc.AnonMiB
			}
		}
		capacityGrid(needs).write(r.out)
		r.report["needs"] = needs
		return err
	})
}

func capacityGrid(all []need) grid {
	return gridOf(all, func(n need) string { return n.What }, []column[need]{
		{"cores", "%.2f", func(n need) float64 { return n.Cores }},
		{"memory, MiB", "%.0f", func(n need) float64 { return n.MiB }},
		{"Redis, MiB", "%.1f", func(n need) float64 { return n.Stored }},
	})
}
