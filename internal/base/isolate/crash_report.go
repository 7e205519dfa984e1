package isolate

import (
	"bytes"
	"regexp"
	"runtime"
	"strconv"
	"strings"
)

// crash is the summary of a Go runtime crash report.
type crash struct {
	reason    string // its first line
	goroutine uint64 // the goroutine that crashed
	creator   uint64 // the goroutine that started it; 0 if unknown
}

var (
	atFault   = regexp.MustCompile(`(?m)^goroutine (\d+)[^\[\n]*\[running`)
	createdBy = regexp.MustCompile(`(?m)^created by .* in goroutine (\d+)$`)
	because   = regexp.MustCompile(`(?m)^(panic|fatal error|runtime): .*$`)
)

// known identifies fatal errors by a function on the stack, because the report omits the runtime's first lines.
// A frame starts a line: elsewhere the text may be a room's name, among a goroutine's labels.
var known = []struct{ frame, reason string }{
	{"internal/runtime/maps.fatal(", "concurrent use of a map"},
	{"runtime.morestack(", "stack overflow"},
	{"runtime.mallocgc", "out of memory"}, // also its variants for single sizes
	{"runtime.", "see the process's output"},
}

// readCrash parses a crash report. It returns false if the report is empty.
func readCrash(report []byte) (c crash, ok bool) {
	if len(report) == 0 {
		return c, false
	}
	first := because.Find(report)
	c.reason = strings.ToValidUTF8(string(first[:min(len(first), maxReason)]), "?")
	for _, k := range known {
		if c.reason == "" && bytes.Contains(report, []byte("\n"+k.frame)) {
			c.reason = "fatal error: " + k.reason
		}
	}
	m := atFault.FindSubmatchIndex(report)
	if m == nil {
		return c, true
	}
	c.goroutine = number(report[m[2]:m[3]])
	trace, _, _ := bytes.Cut(report[m[0]:], []byte("\n\n"))
	if by := createdBy.FindSubmatch(trace); by != nil {
		c.creator = number(by[1])
	}
	return c, true
}

func number(digits []byte) uint64 {
	n, err := strconv.ParseUint(string(digits), 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// goroutine returns the ID of the calling goroutine, as it appears in crash reports.
func goroutine() uint64 {
	var b [64]byte
	text := bytes.TrimPrefix(b[:runtime.Stack(b[:], false)], []byte("goroutine "))
	digits, _, _ := bytes.Cut(text, []byte(" "))
	return number(digits)
}
