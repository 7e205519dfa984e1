package game

import (
	"cmp"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// This file finds aliases: two names in a state for one value, which a load turns into copies. Such a room is saved as usual.
// It notes the aliases in its checkpoints, so that a rehearsal can report them.

const (
	// restPerValue is the pause after a search for each value that it has visited: about a thousand times its cost.
	restPerValue = 200 * time.Microsecond
	minRest      = 20 * time.Millisecond
	// maxLoggedAliases limits the different findings that a host logs for one kind.
	maxLoggedAliases = 16
)

// AliasWatch lets the rooms of one kind take turns at searching their states. It is safe for concurrent use.
type AliasWatch struct {
	next atomic.Int64 // room time of the next search, in Unix nanoseconds

	mu     sync.Mutex
	logged map[string]bool
}

// isNew reports whether a finding should be logged.
func (w *AliasWatch) isNew(aliases string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.logged[aliases] || len(w.logged) == maxLoggedAliases {
		return false
	}
	if w.logged == nil {
		w.logged = map[string]bool{}
	}
	w.logged[aliases] = true
	return true
}

// Search searches a sample of g's state, if the kind's turn has come. It returns what it has found, or "". w may be nil.
func (w *AliasWatch) Search(now time.Time, g *Game, log *slog.Logger) string {
	if w == nil || g.State == nil || now.UnixNano() < w.next.Load() {
		return ""
	}
	found, visited := g.Form.SampleAliases(g.State)
	w.next.Store(now.Add(minRest + time.Duration(visited)*restPerValue).UnixNano())
	aliases := strings.Join(found, "; ")
	if aliases != "" && w.isNew(aliases) {
		log.Error(aliasError(aliases).Error())
	}
	return aliases
}

// CheckAliases searches the whole state, and returns an error that names its aliases. If it has none, the error names those
// that were found earlier.
func (g *Game) CheckAliases(earlier string) error {
	if g.State == nil {
		return nil
	}
	if aliases := cmp.Or(strings.Join(g.Form.Aliases(g.State), "; "), earlier); aliases != "" {
		return aliasError(aliases)
	}
	return nil
}

func aliasError(aliases string) error {
	return fmt.Errorf("the state has two names for one value, which a load turns into copies: %s. "+
		"Keep an index or a key in place of one name, or use slices.Clone or maps.Clone if copies are intended", aliases)
}
