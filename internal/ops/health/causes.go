package health

import (
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file relates the problems of a verdict to each other and to builds.

// urgency orders the severities, the most urgent first.
func urgency(s api.Severity) int {
	switch s {
	case api.Critical:
		return 0
	case api.Hint:
		return 2
	}
	return 1
}

// linkCauses lists each symptom's causes. If none is as severe as the symptom, they become so, and so come first.
func (j *verdict) linkCauses() {
	slices.SortFunc(j.Problems, func(a, b api.Problem) int { return rankOf(b.Code) - rankOf(a.Code) }) // symptoms first
	for i := range j.Problems {
		symptom := &j.Problems[i]
		c := conditionOf(symptom.Code)
		if c == nil {
			continue
		}
		var equal, milder []*api.Problem
		for k := len(j.Problems) - 1; k > i; k-- {
			switch p := &j.Problems[k]; {
			case p.Severity == api.Hint || !slices.Contains(c.symptomOf, conditionOf(p.Code)):
			case c.by != byGateways && c.by != byView && !slices.ContainsFunc(p.Nodes, func(n string) bool { return slices.Contains(symptom.Nodes, n) }):
			case urgency(p.Severity) <= urgency(symptom.Severity):
				equal = append(equal, p)
			default:
				milder = append(milder, p)
			}
		}
		if len(equal) == 0 {
			equal = milder
			for _, p := range milder {
				p.Severity = symptom.Severity
			}
		}
		for _, p := range equal {
			symptom.Causes = append(symptom.Causes, p.Code)
		}
	}
}

const (
	undo     = "If the new build is the cause, return to the previous one with limpet rollout --undo. "
	redeploy = "If the new build is the cause, deploy the previous one again (on Kubernetes: helm rollback). "
)

// MaxRolloutTime is how long a rolling upgrade may be expected to take.
const MaxRolloutTime = time.Hour

// blameBuild says in words that a problem began after a new build, unless the whole cluster shows otherwise: the
// problem is older than the build, or the build has long been running elsewhere.
func (j *verdict) blameBuild(p *api.Problem) {
	if p.After == nil {
		return
	}
	if p.Since.Before(p.After.Since) || slices.ContainsFunc(j.reporting, func(n reportingNode) bool {
		since := n.report.BuildSince
		return n.report.Build == p.After.Build && n.Role == directory.RoleHost && !since.IsZero() && p.After.Since.Sub(since) > MaxRolloutTime
	}) {
		p.After = nil
		return
	}
	if len(p.Causes) == 0 { // otherwise its cause says so
		wayBack := undo
		if p.After.Restarted {
			wayBack = redeploy
		}
		p.Detail, p.Do = strings.TrimPrefix(p.Detail+"; "+afterBuild(p), "; "), wayBack+p.Do
	}
}
