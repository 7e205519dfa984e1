// Package recovery keeps track of the replay of a room's journal: who has written it, whether the replay differs from the
// original, and when its work may leave the room.
//
// A deterministic handler issues the same messages and tasks as before, with the same numbers and keys, so none takes effect
// twice. Invariant: until what a replay has issued is durable, nothing leaves the room, because the next replay may issue
// something else.
package recovery

import (
	"cmp"
	"fmt"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
)

// Part is the part of a room that has a journal, or replays one. Its methods that only report something treat a nil Part as
// any other room.
type Part struct {
	part.Base
	env *env.Env

	build  string // of this instance; "" if it writes no results
	writer string // the build that has written the journal up to the current entry, or "" if that is unknown

	diverged string
	rewinds  bool           // the replay's output has differed
	replayed commit.Promise // covers what a replay has issued
}

// New returns the part for an instance whose results name the given build. If that is "", it writes none.
func New(e *env.Env, build string) *Part { return &Part{env: e, build: build} }

// WritesResults reports whether the instance writes results.
func (p *Part) WritesResults() bool { return p.build != "" }

// Writer returns the build that has written the end of the journal which the room has started from, or "" if that is unknown.
func (p *Part) Writer() string {
	if p == nil {
		return ""
	}
	return p.writer
}

// OwnJournal reports whether that is this build.
func (p *Part) OwnJournal() bool { return p.writer == p.build }

// BeginInstance notes who has written the next entries. writer is that build, if a checkpoint names it. It reports whether
// that was a release before 0.10.0, which has skipped failed calls.
func (p *Part) BeginInstance(writer string, entries []journal.Entry, offline bool) (skipsFailed bool) {
	named, keepsFailed := journal.WriterOf(entries)
	p.writer = cmp.Or(writer, named)
	inTest := p.build == "" && !offline // its journal has no results either
	return p.writer == "" && !keepsFailed && !inTest
}

// Diverge records a difference. rewinds is set if members may have seen something else.
func (p *Part) Diverge(rewinds bool, format string, args ...any) {
	p.rewinds = p.rewinds || rewinds
	if p.diverged == "" {
		p.diverged = fmt.Sprintf(format, args...)
	}
}

// Diverged describes the first event at which a replay differed from the original, or returns "". A replay diverges if the
// handler is not deterministic or has changed between builds.
func (p *Part) Diverged() string {
	if p == nil {
		return ""
	}
	return p.diverged
}

// Rewinds reports whether the replay's output has differed. The room then has no lineage.
func (p *Part) Rewinds() bool { return p.rewinds }

// Replayed notes that the handler has handled events again, and requests a checkpoint.
func (p *Part) Replayed() {
	if p.WritesResults() {
		p.replayed = p.env.Commit.Unjournaled()
	}
}

// HoldsWork reports whether nothing may leave the room yet.
func (p *Part) HoldsWork() bool { return p != nil && !p.env.Commit.Durable(p.replayed) }

// Save implements part.Part.
func (p *Part) Save(b *checkpoint.Body) {
	if p.WritesResults() && p.env.Kind.Durability.Journaled() {
		b.Writer = &checkpoint.Writer{Build: p.build}
	}
}

// Restore implements part.Part.
func (p *Part) Restore(b *checkpoint.Body) error {
	if b.Writer != nil {
		p.writer = b.Writer.Build
	}
	return nil
}
