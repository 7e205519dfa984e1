package alert

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// Limits in bytes. With the cluster's name they stay below 2,000 characters, which is Discord's limit, and the lowest.
const (
	maxIncidents = 1600 // all of a message; the others wait for the next
	maxDetail    = 500
	maxVerdict   = 250
)

const (
	timeLayout = "Jan 2 15:04:05 UTC"
	stillOpen  = "This is a daily reminder: the problem is not resolved.\n"
	// runbookLink begins a line that ends with an anchor. Players' text has neither lines nor URLs: see inert.
	runbookLink = "Runbook: https://github.com/limpet-games/limpet/blob/main/docs/operations/runbook.md#"
)

// message is what a webhook is sent.
type message struct {
	from   string            // the cluster's name
	text   string            // several lines, of which the first has nothing from players
	urgent bool              // it should wake somebody; any other is silent
	tells  map[string]string // the status of each incident in it, by code
}

// compose returns a message with the incidents of which the webhook has not been told, the most urgent first. ok is false if
// there are none.
func compose(l *Ledger, from string, verdict *api.Health) (m message, ok bool) {
	m = message{from: from, tells: map[string]string{}}
	var others []string // open, and not in this message
	for _, status := range []string{string(api.Critical), string(api.Warning), resolved} {
		for _, code := range slices.Sorted(maps.Keys(l.Incidents)) {
			i := l.Incidents[code]
			if i.status() != status {
				continue
			}
			added := i.Told != status && m.add(code, i, verdict)
			if !added && i.open() {
				others = append(others, i.Title)
			}
		}
	}
	if len(others) > 0 {
		m.text += clip("Still open: "+strings.Join(others, "; "), maxVerdict)
	} else if verdict.State == api.StateOK {
		m.text += verdict.Summary
	}
	m.text = strings.TrimSpace(m.text)
	return m, len(m.tells) > 0
}

// add appends an incident, and reports whether there was room for it.
func (m *message) add(code string, i incident, verdict *api.Health) bool {
	text := clip(paragraph(code, i, verdict), maxIncidents)
	if len(m.text)+len(text) > maxIncidents {
		return false
	}
	m.text, m.tells[code] = m.text+text+"\n\n", i.status()
	m.urgent = m.urgent || i.status() == string(api.Critical)
	return true
}

// splitLinks separates the links to the runbook from the text, for services in whose literal text they could not be clicked.
func (m message) splitLinks() (text, links string) {
	for line := range strings.Lines(m.text + "\n") {
		if !strings.HasPrefix(line, runbookLink) {
			text += line
		} else if !strings.Contains(links, line) {
			links += line
		}
	}
	return strings.TrimSpace(text), strings.TrimSpace(links)
}

func testMessage(from string, verdict *api.Health) message {
	return message{from: from, text: "TEST: Alerts arrive here\n" + clip(verdict.Summary, maxVerdict), urgent: true}
}

// paragraph describes an incident.
func paragraph(code string, i incident, verdict *api.Health) string {
	text := strings.ToUpper(i.status()) + ": " + i.Title + "\n"
	if i.open() {
		if seemsOver(code, verdict) { // the message was delayed
			text += "It was not found in the latest check, so it may be over.\n"
		} else if i.Told == longAgo {
			text += stillOpen
		}
		text += i.About
		if i.Relapses > 0 {
			text += fmt.Sprintf("\nIt has come back, so it counts as resolved only after %.0f minutes without it.", endsAfter.Delay(i.Relapses).Minutes())
		}
		return text
	}
	text += fmt.Sprintf("It began on %s, and lasted about %v.", i.Began.UTC().Format(timeLayout), i.Ended.Sub(i.Began).Round(roundInterval))
	if i.Told == "" {
		text += " It could not be reported earlier."
	}
	gone := slices.DeleteFunc(slices.Clone(i.Nodes), func(name string) bool {
		return slices.ContainsFunc(verdict.Nodes, func(n api.NodeState) bool { return n.Name == name })
	})
	if len(gone) > 0 {
		text += " The cluster now runs without " + inert(strings.Join(gone, ", ")) + "."
	}
	return text
}

// seemsOver reports whether a verdict lacks a problem that it would show.
func seemsOver(code string, verdict *api.Health) bool {
	listed := slices.ContainsFunc(verdict.Problems, func(p api.Problem) bool { return p.Code == code })
	return !listed && !health.MayHide(verdict, code)
}

// about returns a problem's extent, its details and the next step.
func about(p api.Problem, began time.Time) string {
	text := "Since " + began.UTC().Format(timeLayout)
	if len(p.Nodes) > api.MaxNamed {
		text += fmt.Sprintf(", on %d nodes", len(p.Nodes))
	} else if len(p.Nodes) > 0 {
		text += ", on " + strings.Join(p.Nodes, ", ")
	}
	if p.Count > 0 && p.Of > 0 {
		text += fmt.Sprintf(", %d of %d %s", p.Count, p.Of, p.Counts)
	} else if p.Count > 0 {
		text += fmt.Sprintf(", %d %s", p.Count, p.Counts)
	}
	if p.Detail != "" {
		text += ": " + p.Detail
	}
	text = clip(inert(text), maxDetail) + "\nNext: " + p.Do
	if p.Runbook != "" {
		text += "\n" + runbookLink + strings.ToLower(p.Runbook)
	}
	return text
}

// lookAlikes replaces what begins a mention, a link or a code block in some service.
var lookAlikes = strings.NewReplacer("@", "＠", "<", "‹", "`", "'", "://", "[:]//", "](", "] (")

// inert returns text that may come from players as one line that mentions nobody, even if a receiver passes it on to a chat.
func inert(text string) string {
	return lookAlikes.Replace(display.Printable(strings.Join(strings.Fields(text), " ")))
}

// clip shortens text to at most n bytes.
func clip(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:n-len("...")], "") + "..."
}
