package roomtest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// failure is the reason why a script fails.
type failure struct {
	text string
	name finding // "" if it cannot be ignored, like a panic
	late bool    // it came after the last step
	hung bool    // the run is still going on, and must not be repeated
}

func (f *failure) summary() string {
	line, _, _ := strings.Cut(f.text, "\n")
	return fmt.Sprintf("%.300s", line)
}

func (f *failure) grows() bool { return f.name.check() == checkGrowth }

// stackFrames matches the frames of a stack that say nothing about the game.
var stackFrames = regexp.MustCompile(`(?m)^(goroutine \d+ .*\n|(created by )?(runtime[./]|panic\(|testing\.|iter\.|` +
	`github\.com/limpet-games/limpet/rooms(\.|/internal/|/roomtest\.)).*\n\t.*\n?)`)

func (f *failure) details() string {
	text := strings.TrimSpace(stackFrames.ReplaceAllString(f.text, ""))
	if f.name != "" {
		text += fmt.Sprintf("\nIf that is intended, add %q to Game.Ignore, with the reason.", f.name)
	}
	return text
}

// finding is a key of Game.Ignore: a check, a kind, and for some checks a route or a field, separated by spaces.
type finding string

// check is the first word of a finding.
type check string

const (
	checkGrowth    check = "growth"
	checkRestart   check = "restart"
	checkValue     check = "value"
	checkOutcome   check = "outcome"
	checkResponse  check = "response"
	checkCrash     check = "crash"
	checkRefusal   check = "refusal"
	checkUnreached check = "unreached"
	checkLimit     check = "limit"
	checkUnsent    check = "unsent"
	checkSize      check = "size" // only warns
)

var allChecks = []check{
	checkCrash, checkGrowth, checkLimit, checkOutcome, checkRefusal, checkResponse, checkRestart, checkSize, checkUnreached,
	checkUnsent, checkValue,
}

func (c check) in(kind string, details ...string) finding {
	return finding(strings.Join(append([]string{string(c), kind}, details...), " "))
}

func (f finding) check() check {
	word, _, _ := strings.Cut(string(f), " ")
	return check(word)
}

var pathIndexes = regexp.MustCompile(`\[[^\]]*\]`)

// fieldOf returns a value's path without its indexes and keys.
func fieldOf(path string) string { return pathIndexes.ReplaceAllString(path, "") }

// within reports whether a finding or a field is outer, or a part of it.
func within(name, outer string) bool {
	rest, has := strings.CutPrefix(name, outer)
	return has && (rest == "" || rest[0] == ' ' || rest[0] == '.')
}

// checkIgnore returns an error for an entry of Game.Ignore that has no reason, or names no check.
func (g *Game) checkIgnore() error {
	for _, name := range slices.Sorted(maps.Keys(g.Ignore)) {
		if !slices.Contains(allChecks, finding(name).check()) {
			return fmt.Errorf("the key %q of Game.Ignore must begin with one of %v", name, allChecks)
		}
		if strings.TrimSpace(g.Ignore[name]) == "" {
			return fmt.Errorf("the key %q of Game.Ignore needs a reason as its value", name)
		}
	}
	return nil
}

// ignores reports whether a finding is intended.
func (g *fuzzer) ignores(name finding) bool {
	for outer := range g.Ignore {
		if within(string(name), outer) {
			return true
		}
	}
	return false
}

// found records a finding as the run's failure, unless it is intended. It may be called within a handler.
func (r *run) found(name finding, format string, args ...any) {
	if r.failure == nil && !r.ignores(name) {
		r.failure = &failure{text: fmt.Sprintf(format, args...), name: name, late: r.resting}
	}
}

// failWith shrinks and saves a failing script, and fails the test.
func (g *fuzzer) failWith(s script, f *failure) {
	g.t.Helper()
	g.t.Logf("a script has failed after %d steps; shrinking it", len(s))
	s, f, flaky := g.shrink(s, f, maxShrinkWork)
	text := fmt.Sprintf("this script fails:\n\n%v\n%s\n", s, f.details())
	if flaky {
		text += "It does not fail every time: the game or its bots depend on map order, the system clock or global random numbers.\n"
	}
	if file, err := s.save(scriptDir(g.t), f); err != nil {
		g.t.Fatalf("%sIt cannot be saved: %v", text, err)
	} else {
		g.t.Fatalf("%sIt is saved as %s, and is now part of this test.", text, file)
	}
}
