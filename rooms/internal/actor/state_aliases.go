package actor

import (
	"fmt"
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

// watchAliases searches a sample of the state, if the kind's turn has come. It returns the room's latest finding, or "".
func (r *Room) watchAliases() string {
	w := r.cfg.Aliases
	if w == nil || r.game.state == nil || r.now.UnixNano() < w.next.Load() {
		return r.cfg.foundAliases
	}
	found, visited := r.game.form.SampleAliases(r.game.state)
	w.next.Store(r.now.Add(minRest + time.Duration(visited)*restPerValue).UnixNano())
	if len(found) > 0 {
		r.cfg.foundAliases = strings.Join(found, "; ")
		if w.isNew(r.cfg.foundAliases) {
			r.log.Error(aliasError(r.cfg.foundAliases).Error())
		}
	}
	return r.cfg.foundAliases
}

// CheckAliases searches the whole state, and returns an error that names its aliases. If an offline room has none, the error
// names those that a host has found before it saved the room.
func (r *Room) CheckAliases() error {
	if r.game.state == nil {
		return nil
	}
	if found := r.game.form.Aliases(r.game.state); len(found) > 0 {
		return aliasError(strings.Join(found, "; "))
	}
	if r.cfg.foundAliases != "" {
		return aliasError(r.cfg.foundAliases)
	}
	return nil
}

func aliasError(aliases string) error {
	return fmt.Errorf("the state has two names for one value, which a load turns into copies: %s. "+
		"Keep an index or a key in place of one name, or use slices.Clone or maps.Clone if copies are intended", aliases)
}

// CheckEncoding returns an error if the state cannot be encoded. Unlike Encode, it does not count as saving the room.
func (r *Room) CheckEncoding() error {
	_, err := r.encodeState()
	return err
}

// GameState returns what the handler saves, or nil. It is for rehearsals, which only read it.
func (r *Room) GameState() any { return r.game.state }
