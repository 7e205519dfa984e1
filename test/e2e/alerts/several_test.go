//go:build e2e

package alerts

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/health"
)

// TestClustersAreJudgedApart puts two clusters into one Prometheus, with the same jobs and addresses.
func TestClustersAreJudgedApart(t *testing.T) {
	t.Parallel()
	const up, hosts = "up{} 1x70", "limpet_members_hosts{} 3x70"
	const noHost = `limpet_problems{problem="no_host",severity="critical",} `
	var trials []trial
	for i, c := range []struct {
		one, other []string
		fires      string
	}{
		{[]string{up, hosts}, []string{up, "limpet_members_hosts{} 5x70"}, ""},
		{[]string{up, `limpet_build_info{program="roomd",version="1",} 1x70`}, []string{up, `limpet_build_info{program="roomd",version="2",} 1x70`}, ""},
		{[]string{up, noHost + "0x70"}, []string{up, noHost + "1x70"}, "LimpetNoHost page"},
		{[]string{up, "limpet_gateway_connections{} 900x70"}, []string{up, "limpet_gateway_connections{} 100x70", "limpet_players_lagging{} 60x70",
			`limpet_problems{problem="host_busy",severity="critical",} 1x70`}, "LimpetHostBusy page, LimpetDegrading ticket"},
		{[]string{up}, []string{"up{} 0x70"}, "LimpetNotWatched page, LimpetNodeDown ticket"},
		{[]string{up}, []string{"up{} 1x10"}, "LimpetNotWatched page"},
	} {
		for _, label := range []string{"cluster", "namespace", "release"} {
			if label == "release" && c.fires == "LimpetNotWatched page" {
				continue
			}
			x := trial{name: fmt.Sprint(label, " ", i), step: time.Minute, series: map[string]string{}}
			for value, lines := range map[string][]string{"one": c.one, "other": c.other} {
				for _, line := range lines {
					name, values, _ := strings.Cut(line, "} ")
					x.series[fmt.Sprintf(`%sjob="limpet-hosts",instance="a",%s=%q}`, name, label, value)] = values
				}
			}
			x.fires = slices.DeleteFunc(strings.Split(c.fires, ", "), func(s string) bool { return s == "" })
			trials = append(trials, x)
		}
	}
	judge(t, append(trials, trial{name: "targets get a label", step: time.Minute, series: map[string]string{
		`up{job="limpet-hosts"}`: "1x10", `up{job="limpet-hosts",cluster="game"}`: "_x10 1x60"}})...)
}

// A page names its node, its problem and its remedy, and each problem of a situation has its own delay.
func TestWhatAPageTells(t *testing.T) {
	t.Parallel()
	const runbook = "https://github.com/limpet-games/limpet/blob/main/docs/operations/runbook.md#"
	var series []any
	page := func(problem, entry, summary string) any {
		series = append(series, map[string]any{"series": `limpet_problems{instance="a",severity="critical",problem="` + problem + `"}`, "values": "1x9"})
		return map[string]any{
			"exp_labels":      map[string]string{"instance": "a", "problem": problem, "runbook": entry, "severity": "page", "situation": "players cannot play"},
			"exp_annotations": map[string]string{"summary": summary, "runbook_url": runbook + strings.ToLower(entry)},
		}
	}
	keys := page("keys_missing", "LimpetKeysMissing", "a: "+health.KeysMissing.Title)
	joins := page("joins_fail", "LimpetJoinsFail", "a: "+health.JoinsFail.Title)
	var checks []any
	for at, want := range map[string][]any{"15s": {}, "30s": {keys}, "135s": {keys}, "150s": {keys, joins}} {
		checks = append(checks, map[string]any{"eval_time": at, "alertname": "LimpetPlayersCannotPlay", "exp_alerts": want})
	}
	runPromtool(t, []any{map[string]any{"interval": "1m", "input_series": series, "alert_rule_test": checks}})
}
