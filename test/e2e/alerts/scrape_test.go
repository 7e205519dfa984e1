//go:build e2e

package alerts

import (
	"context"
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// scrape is what the processes of a cluster tell at one time.
type scrape struct {
	at       time.Time
	values   map[string]float64 // of the metrics that rules use, by series
	counters map[string]bool    // all that there are
}

var metricName = regexp.MustCompile(`\b(limpet|process)_[a-z0-9_]+`)

// used are the metrics in the shipped rules, and those that the tests wait for.
func used(t *testing.T) []string {
	t.Helper()
	raw, err := os.ReadFile(shipped)
	if err != nil {
		t.Fatal(err)
	}
	return append(metricName.FindAllString(string(raw), -1), "limpet_host_lease", "limpet_members_kind_hosts")
}

func look(ctx context.Context, c *cluster.Cluster, metrics []string) scrape {
	s := scrape{time.Now(), map[string]float64{}, map[string]bool{}}
	for _, p := range slices.Concat(c.Hosts, c.Gateways) {
		role, _, _ := strings.Cut(p.Name, "-")
		target := fmt.Sprintf(`job="limpet-%ss",instance=%q`, role, p.Name)
		text, err := p.Metrics(ctx)
		if s.values["up{"+target+"}"] = 1; err != nil {
			s.values["up{"+target+"}"] = 0
		}
		for line := range strings.Lines(text) {
			at := strings.LastIndexByte(line, ' ')
			if line[0] == '#' || at < 0 {
				continue
			}
			name, labels, _ := strings.Cut(strings.TrimSuffix(line[:at], "}"), "{")
			series := name + "{" + strings.TrimSuffix(target+","+labels, ",") + "}"
			if strings.HasPrefix(name, "limpet_") && strings.HasSuffix(name, "_total") {
				s.counters[series] = true
			}
			if v, err := strconv.ParseFloat(strings.TrimSpace(line[at:]), 64); err == nil && !math.IsNaN(v) && slices.Contains(metrics, name) {
				s.values[series] = v
			}
		}
	}
	return s
}

// sum adds up the series of a metric that have all parts in their text.
func (s scrape) sum(metric string, parts ...string) (sum float64) {
	for series, v := range s.values {
		if strings.HasPrefix(series, metric+"{") && !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(series, p) }) {
			sum += v
		}
	}
	return sum
}

// has reports whether each of the problems is reported by some node.
func (s scrape) has(codes ...string) bool {
	return !slices.ContainsFunc(codes, func(code string) bool { return s.sum("limpet_problems", `"`+code+`"`) == 0 })
}

// isComplete reports whether no node misses another. One that has just started does so until its next check.
func (s scrape) isComplete() bool {
	return !s.has("no_host") && !s.has("no_gateway") && !s.has("kind_without_host") && !s.has("not_ready")
}

// viewsAgree reports whether all nodes see the same number of hosts. After a pause they differ for a moment, which stretch
// would make last for good.
func (s scrape) viewsAgree() bool {
	counts := map[float64]bool{}
	for series, v := range s.values {
		if strings.HasPrefix(series, "limpet_members_hosts{") {
			counts[v] = true
		}
	}
	return len(counts) == 1
}

const step = 15 * time.Second

// stretch has the first scrape last for ten minutes, the others for half a minute each, and the last one for good. If the
// trouble goes on, what had grown between the last two goes on growing at that rate.
func stretch(t *testing.T, goesOn bool, all ...scrape) map[string]string {
	t.Helper()
	series := map[string]string{}
	for _, s := range all {
		for name, v := range s.values {
			mostlyZero := grows(name) && strings.Contains(name, "kind=") || strings.HasPrefix(name, "limpet_problems") // most kinds have no rooms
			if v != 0 || !mostlyZero {
				series[name] = ""
			}
		}
		for name := range s.counters {
			if !all[0].counters[name] {
				t.Errorf("%s was not there before its first event: an alert would miss it", name)
			}
		}
	}
	last := len(all) - 1
	for name := range series {
		var values []string
		for i, s := range all {
			steps, rise := 2, 0.0
			switch i {
			case 0:
				steps = 40
			case last:
				steps = 240
				if was, had := all[i-1].values[name]; had && goesOn && grows(name) {
					rise = max(0, s.values[name]-was) * float64(step) / float64(s.at.Sub(all[i-1].at))
				}
			}
			if v, is := s.values[name]; is {
				values = append(values, fmt.Sprintf("%s+%sx%d", decimal(v), decimal(rise), steps-1))
			} else {
				values = append(values, fmt.Sprintf("stale _x%d", steps-1))
			}
		}
		series[name] = strings.Join(values, " ")
	}
	return series
}

// grows reports whether a series is a counter.
func grows(series string) bool {
	name, _, _ := strings.Cut(series, "{")
	return strings.HasSuffix(name, "_total")
}

func decimal(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
