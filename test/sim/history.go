package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"
)

// Maximum lengths of a failure's report.
const (
	maxProblems     = 10
	maxHistoryLines = 120
)

// history records what happens in a run, and the problems that checkers find.
type history struct {
	start      time.Time
	copyLine   func(line) // if set, it is called with each new line
	keepsDebug bool       // otherwise it drops the log lines of level debug

	mu       sync.Mutex
	lines    []line
	problems []problem
	counts   map[string]int
}

type line struct {
	at    time.Duration
	fault bool
	text  string
}

type problem struct {
	at      time.Duration
	subject string // a room or a player: the report shows the lines that mention it
	text    string
}

func (h *history) now() time.Duration { return time.Since(h.start) }

func (h *history) add(fault bool, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addLocked(line{h.now(), fault, text})
}

func (h *history) addLocked(l line) {
	h.lines = append(h.lines, l)
	if h.copyLine != nil {
		h.copyLine(l)
	}
}

// notef records something that a workload did or saw.
func (h *history) notef(format string, args ...any) { h.add(false, fmt.Sprintf(format, args...)) }

// faultf records a fault. Every report shows all faults.
func (h *history) faultf(format string, args ...any) { h.add(true, fmt.Sprintf(format, args...)) }

// Write records a line of a node's log.
func (h *history) Write(p []byte) (int, error) {
	if !h.keepsDebug && bytes.HasPrefix(p, []byte(`{"level":"debug"`)) {
		return len(p), nil
	}
	h.add(false, strings.TrimSpace(string(p)))
	h.checkReplay(p)
	return len(p), nil
}

// checkReplay fails the run if a log line says that a build has reached another state from its own journal. All
// workloads are deterministic.
func (h *history) checkReplay(line []byte) {
	var l struct {
		Room, At, Build string
		Writer          string `json:"journal_build"`
	}
	if bytes.Contains(line, []byte("reaches another state")) && json.Unmarshal(line, &l) == nil && l.Writer != "" && l.Writer == l.Build {
		h.failf(l.Room, "a build's replay of its own journal differs %s", l.At)
	}
}

// failf records a broken guarantee.
func (h *history) failf(subject, format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := problem{h.now(), subject, fmt.Sprintf(format, args...)}
	h.problems = append(h.problems, p)
	h.addLocked(line{p.at, len(h.problems) <= maxProblems, "PROBLEM " + subject + ": " + p.text})
}

func (h *history) failed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.problems) > 0
}

// count adds to the number of things of one sort that were injected or checked.
func (h *history) count(what string, n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.counts[what] += n
}

// report returns the problems, the faults, and the last lines about the first problem's subject.
func (h *history) report() string {
	var b strings.Builder
	for _, p := range h.problems[:min(len(h.problems), maxProblems)] {
		fmt.Fprintf(&b, "%s: %s\n", p.subject, p.text)
	}
	if more := len(h.problems) - maxProblems; more > 0 {
		fmt.Fprintf(&b, "and %d more problems\n", more)
	}
	first, skip := h.problems[0], -maxHistoryLines
	about := func(l line) bool { return l.at <= first.at && mentions(l.text, first.subject) }
	for _, l := range h.lines {
		if !l.fault && about(l) {
			skip++
		}
	}
	fmt.Fprintf(&b, "\nFaults, and what happened to %s:\n", first.subject)
	for _, l := range h.lines {
		if l.fault {
			b.WriteString(l.String())
		} else if about(l) {
			if skip--; skip < 0 {
				b.WriteString(l.String())
			}
		}
	}
	return b.String()
}

// mentions reports whether text contains name, and not only as the start of a name with a longer number.
func mentions(text, name string) bool {
	for {
		_, rest, found := strings.Cut(text, name)
		if !found || rest == "" || rest[0] < '0' || rest[0] > '9' {
			return found
		}
		text = rest
	}
}

// String returns the whole history.
func (h *history) String() string {
	var b strings.Builder
	for _, l := range h.lines {
		b.WriteString(l.String())
	}
	return b.String()
}

func (l line) String() string {
	mark := " "
	if l.fault {
		mark = "*"
	}
	return fmt.Sprintf("%9.3f %s %s\n", l.at.Seconds(), mark, l.text)
}
