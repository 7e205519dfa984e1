package dev

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/process"
)

// Terminal prints human-readable output. It is safe for concurrent use.
type Terminal struct {
	mu     sync.Mutex
	w      io.Writer // guarded by mu
	colour bool
	now    func() time.Time
}

// NewTerminal writes to w, in colour if w is a terminal and NO_COLOR is unset.
func NewTerminal(w io.Writer) *Terminal {
	f, ok := w.(*os.File)
	colour := ok && term.IsTerminal(int(f.Fd())) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" &&
		process.EnableANSI(f)
	return &Terminal{w: w, colour: colour, now: time.Now}
}

// Styles, as ANSI codes.
const (
	bold = "1"
	dim  = "2"
	cyan = "36"
)

func (t *Terminal) style(code, s string) string {
	if !t.colour {
		return s
	}
	return "\x1b[" + code + "m" + s + "\x1b[0m"
}

// toSpaces keeps stack traces and joined errors readable on one line.
var toSpaces = strings.NewReplacer("\t", " ", "\r", " ", "\n", " ")

// Event writes one line about a node.
func (t *Terminal) Event(node, format string, args ...any) {
	text := display.Printable(toSpaces.Replace(fmt.Sprintf(format, args...)))
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.w, "%s  %s  %s\n", t.style(dim, t.now().Format("15:04:05")), t.style(cyan, pad(node)), text)
}

// Print writes text unchanged.
func (t *Terminal) Print(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	io.WriteString(t.w, text)
}

const nodeWidth = 10

func pad(s string) string { return s + strings.Repeat(" ", max(0, nodeWidth-len(s))) }
