//go:build e2e

// Package alerts evaluates the shipped alert rules with promtool, on metrics from healthy processes, from processes
// with injected faults, and on synthetic series for faults that one machine cannot produce.
package alerts

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

const shipped = "../../../deploy/prometheus/alerts.yaml"

// trial is what processes tell for an hour and more, and which alerts fire meanwhile.
type trial struct {
	name   string
	step   time.Duration     // between two values of a series
	series map[string]string // values as promtool writes them, by series
	fires  []string          // "ALERT SEVERITY", where a page is named by its label runbook
	may    string            // a regular expression for alerts that may fire or not
}

const lasts = 65 * time.Minute

func (x trial) test() map[string]any {
	series, expected := []any{}, []any{}
	for name, values := range x.series {
		series = append(series, map[string]any{"series": name, "values": values})
	}
	for _, f := range x.fires {
		alert, severity, _ := strings.Cut(f, " ")
		expected = append(expected, map[string]any{"labels": fmt.Sprintf("{alertname=%q,severity=%q}", alert, severity), "value": 1})
	}
	const query = `group by (alertname, severity) (label_replace(max_over_time(ALERTS{alertstate="firing",alertname!~%[1]q,runbook!~%[1]q}[2h]),` +
		` "alertname", "$1", "runbook", "(.+)"))`
	fired := fmt.Sprintf(query, cmp.Or(x.may, "none"))
	return map[string]any{"name": x.name, "interval": x.step.String(), "input_series": series, "promql_expr_test": []any{
		map[string]any{"expr": fired, "eval_time": lasts.String(), "exp_samples": expected}}}
}

// preamble is what promtool says before it tells which alerts it has expected and got.
var preamble = regexp.MustCompile(`Unit Testing: .*\s+FAILED:\s+|expr: "group by .*\s+`)

// judge runs the shipped rules over trials.
func judge(t *testing.T, trials ...trial) {
	t.Helper()
	var tests []any
	for _, x := range trials {
		tests = append(tests, x.test())
	}
	runPromtool(t, tests)
}

func runPromtool(t *testing.T, tests []any) {
	t.Helper()
	promtool, err := exec.LookPath("promtool")
	if err != nil {
		t.Fatal(err, "(make setup installs it)")
	}
	rules, err := filepath.Abs(shipped)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := yaml.Marshal(map[string]any{"rule_files": []string{rules}, "evaluation_interval": "15s", "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "tests.yaml")
	if err := os.WriteFile(path, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", path).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, preamble.ReplaceAll(out, nil))
	}
}

var runbookLabel = regexp.MustCompile(`"runbook", "(\w+)"`)

// rules returns all that the shipped rules can fire, as in a trial.
func rules(t *testing.T) (names []string) {
	t.Helper()
	raw, err := os.ReadFile(shipped)
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Labels      struct{ Severity string }
			}
		}
	}
	if err := yaml.Unmarshal(raw, &file); err != nil {
		t.Fatal(err)
	}
	for _, r := range file.Groups[0].Rules {
		terms := runbookLabel.FindAllStringSubmatch(r.Expr, -1)
		for _, term := range terms {
			names = append(names, term[1]+" "+r.Labels.Severity)
		}
		if terms == nil {
			names = append(names, r.Alert+" "+r.Labels.Severity)
		}
	}
	return names
}

// TestEveryRuleFires gives each rule what it waits for. Rules that have several rows in made get each in a trial of its own.
func TestEveryRuleFires(t *testing.T) {
	t.Parallel()
	trials := []trial{{name: "no alert"}, {name: "no targets", fires: []string{"LimpetNotWatched page"}}}
	rows := map[string]int{}
	for i, m := range made {
		at := 0
		if m.fires != "" {
			rows[m.fires]++
			at = 1 + rows[m.fires]
		}
		for len(trials) <= at {
			trials = append(trials, trial{name: fmt.Sprintf("rows %d", len(trials)-1)})
		}
		x := &trials[at]
		if m.fires != "" {
			x.fires = append(x.fires, strings.Split(m.fires, ", ")...)
		}
		if x.series == nil {
			x.series = map[string]string{`up{job="limpet-hosts",instance="host-1"}`: "1x300"}
		}
		for _, line := range m.series {
			name, values, _ := strings.Cut(line, " ")
			x.series[labelled(name, i)] = values
		}
	}
	var fired []string
	for i := range trials {
		x := &trials[i]
		x.step = 15 * time.Second
		slices.Sort(x.fires)
		x.fires = slices.Compact(x.fires)
		fired = append(fired, x.fires...)
	}
	judge(t, trials...)
	all := rules(t)
	for _, r := range all {
		if !slices.Contains(fired, r) {
			t.Errorf("%s never fires", r)
		}
	}
	if len(all) < 30 {
		t.Errorf("the rules are %q", all)
	}
}

// labelled adds the labels of a target, a host for each row.
func labelled(series string, row int) string {
	name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
	if !strings.Contains(labels, "instance=") {
		labels = strings.TrimPrefix(fmt.Sprintf("%s,instance=%q", labels, fmt.Sprint("row-", row)), ",")
	}
	return name + `{job="limpet-hosts",` + labels + "}"
}
