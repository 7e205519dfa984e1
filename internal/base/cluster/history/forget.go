package history

import (
	"bytes"
	"encoding/binary"
	"maps"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/limpet-games/limpet/internal/base/userroom"
)

// forgottenFor is how long the events of a forgotten user are not recorded. Connections end after their users are gone.
const forgottenFor = time.Minute

// forgotten holds the users that were forgotten recently, with the time.
type forgotten struct {
	users atomic.Pointer[map[string]time.Time]
}

func (f *forgotten) add(user string) {
	for {
		old, next := f.users.Load(), map[string]time.Time{}
		if old != nil {
			maps.Copy(next, *old)
			maps.DeleteFunc(next, func(_ string, at time.Time) bool { return time.Since(at) >= forgottenFor })
		}
		if next[user] = time.Now(); f.users.CompareAndSwap(old, &next) {
			return
		}
	}
}

func (f *forgotten) has(user string) bool {
	users := f.users.Load()
	if users == nil {
		return false
	}
	at, ok := (*users)[user]
	return ok && time.Since(at) < forgottenFor
}

// Forget deletes the events of a user and of the user's rooms. It keeps cluster events, which record what operators did.
func (l *Log) Forget(user string) {
	if l == nil {
		return
	}
	l.forgotten.add(user)
	for i := playerList; i < numLists; i++ {
		for at, more := 0, true; more; at++ {
			at, more = l.lists[i].forget(at, user)
		}
	}
	l.changed.Store(true)
}

// forget rewrites block number at, or the oldest later block. more reports whether further blocks follow.
func (l *list) forget(at int, user string) (number int, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at = max(at, l.gone); at-l.gone == len(l.full) {
		l.last.events = without(l.last.events, user)
		return at, false
	}
	b := &l.full[at-l.gone]
	events, _ := s2.Decode(nil, b.events) // a corrupt block is never shown
	if kept := without(events, user); len(kept) < len(events) {
		l.packed -= len(b.events)
		b.events = bytes.Clone(s2.Encode(nil, kept)) //nolint:staticcheck // saved histories are in this format
		l.packed += len(b.events)
	}
	return at, true
}

// without removes a user's events from encoded ones, in place.
func without(events []byte, user string) []byte {
	name := userroom.Name(user)
	if !bytes.Contains(events, []byte(user)) && !bytes.Contains(events, []byte(name)) {
		return events
	}
	kept := events[:0]
	for rest := events; len(rest) > 0; {
		raw := rest[:binary.BigEndian.Uint16(rest)]
		rest = rest[len(raw):]
		// A shared room may have the name of a user.
		if e, _ := new(Filter).match(raw); e.User != user && (e.User != "" || !userroom.Owns(e.Room, user)) {
			kept = append(kept, raw...)
		}
	}
	return kept
}
