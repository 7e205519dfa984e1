package api

import (
	"context"
	"slices"
	"time"
)

// Changes reads and writes the record of changes, and finds the copies that belong to them.
type Changes interface {
	// Changes lists the recorded changes.
	Changes(context.Context, ChangesOrder) (ChangeList, error)
	// Record records an operator's change that is about to begin, and returns it with its ID and time.
	Record(context.Context, Change) (Change, error)
	// FindCopies lists the copies of a part of the rooms.
	FindCopies(context.Context, CopiesOrder) (CopiesPage, error)
}

// CopiesKeptFor is how long copies are kept.
const CopiesKeptFor = 7 * 24 * time.Hour

// Values of Change.Action that hosts interpret. The others are the names of operators' commands.
const (
	ActionDeploy   = "deploy"
	ActionRollback = "rollback" // a deploy that returns to the build before the previous deploy
	ActionRestore  = "restore"
)

// Change is the record of a deploy or of an operator's command. It is a stored format.
type Change struct {
	ID     string    `json:"id"` // sorts by time
	Time   time.Time `json:"time"`
	Action string    `json:"action"`
	// Incomplete is set if some of its copies were not kept, because the store was nearly full or unreachable.
	Incomplete bool `json:"incomplete,omitempty"`
	// Expired is set, in lists, once its copies have begun to expire.
	Expired bool `json:"expired,omitempty"`

	// Of an operator's command.
	Rooms  string `json:"rooms,omitempty"` // KIND or KIND/NAME; several are separated by spaces
	Count  int    `json:"count,omitempty"` // of the rooms that it was to change, if known
	Field  string `json:"field,omitempty"`
	Before string `json:"before,omitempty"` // the ID of the change that it takes back
	// Refused is set if a room has refused its edit, so that it may have changed nothing.
	Refused bool `json:"refused,omitempty"`

	// Of a deploy.
	Build       string             `json:"build,omitempty"`
	Commit      string             `json:"commit,omitempty"`        // the subject and time of its Git commit, if known
	Executable  string             `json:"executable,omitempty"`    // its platform, a dot and a hash; builds may share a version
	Program     string             `json:"program,omitempty"`       // the import path of its main package, if known
	Previous    string             `json:"previous,omitempty"`      // the build that it has replaced, if known
	KeepSeconds map[string]float64 `json:"keep_seconds,omitempty"`  // the retention of each of its kinds; 0 is forever
	CopySeconds float64            `json:"copy_seconds,omitempty"`  // the interval of the scheduled copies of releases up to 0.13.0
	Finished    time.Time          `json:"finished,omitzero"`       // since when no host runs another build of its kinds
	Author      uint64             `json:"author,omitempty,string"` // the number that its messages between rooms carry
	// Lost lists the first few names of stored data that the build had no place for, by kind.
	Lost map[string][]string `json:"lost,omitempty"`
}

// IsDeploy reports whether the change is the start of a build.
func (c Change) IsDeploy() bool { return c.Action == ActionDeploy || c.Action == ActionRollback }

// ChangesOrder selects changes.
type ChangesOrder struct {
	Room string `json:"room,omitempty"` // only those that have a copy of this room
}

// ChangeList lists changes, the latest first.
type ChangeList struct {
	Changes []Change `json:"changes"`
}

// Cause says why a copy was kept. Its values are stored.
type Cause string

// The causes of copies.
const (
	CauseDeploy   Cause = "deploy"   // another build was about to run the room
	CauseLoss     Cause = "loss"     // the same, and that build has lost some of the data
	CauseEdit     Cause = "edit"     // an operator was about to replace the state
	CauseEnd      Cause = "end"      // the room was closed or has expired, with this state
	CauseSchedule Cause = "schedule" // releases up to 0.13.0 have copied rooms at an interval

	CauseMessage  Cause = "message"  // the room was about to handle its first message from a room of another build
	CauseMessaged Cause = "messaged" // it had handled the last one
)

// Copy describes an earlier state of a room.
type Copy struct {
	Key     string    `json:"key"` // for ExportOrder.Copy
	Cause   Cause     `json:"cause"`
	Change  string    `json:"change,omitempty"` // its ID; empty for a scheduled copy
	Time    time.Time `json:"time"`
	Saved   time.Time `json:"saved"` // the room had this state at least from then until Time
	Expires time.Time `json:"expires"`
	// Applied is set if the copy is from an edit that is known to have taken effect.
	Applied bool `json:"applied,omitempty"`
}

// CopiesOrder selects rooms, including those that are gone: Room, or those of Kind, or all.
type CopiesOrder struct {
	Room   string `json:"room,omitempty"`
	Kind   string `json:"kind,omitempty"`
	Change string `json:"change,omitempty"` // an ID: only rooms that this change has touched
	// Since omits the rooms that are known to be unchanged since then.
	Since time.Time `json:"since,omitzero"`
	After string    `json:"after,omitempty"` // Next of the previous page
}

// CopiesPage is the result for a part of the store. A room may occur in several pages.
type CopiesPage struct {
	Change    *Change      `json:"change,omitempty"` // the one that the order names
	Rooms     []RoomCopies `json:"rooms"`
	Untouched int          `json:"untouched"` // open rooms that Change or Since has left out
	Next      string       `json:"next"`      // "" after the last page
}

// RoomCopies lists the copies of a room, the oldest first.
type RoomCopies struct {
	Room   string `json:"room"`
	Gone   bool   `json:"gone,omitempty"`
	Lost   bool   `json:"lost,omitempty"` // it is gone because the store has lost its state; set only for CopiesOrder.Room
	Copies []Copy `json:"copies"`

	// What CopiesOrder.Change has done to the room. Copies are named by their keys.
	Spans    []Span     `json:"spans,omitempty"`    // the oldest first
	Ended    string     `json:"ended,omitempty"`    // the last state, if the change has ended the room and it is not back
	Restored []Restored `json:"restored,omitempty"` // what operators have repaired since
}

// Span is a time in which a deploy has run a room or sent it messages, or the time since an edit.
type Span struct {
	Before string   `json:"before"`
	After  string   `json:"after,omitempty"` // empty for the current state
	Edits  []string `json:"edits,omitempty"` // the copies of operators' edits in a deploy's span, which are not its doing
}

// Restored is a field, or a whole state, that an operator has restored or set, and has not undone.
type Restored struct {
	Before string `json:"before"`
	Field  string `json:"field,omitempty"`

	Action string `json:"action,omitempty"` // of the command, if its record is kept
	Spans  []int  `json:"spans,omitempty"`  // the indexes of those that it has repaired; empty for all
	Unsure bool   `json:"unsure,omitempty"` // it may have failed, or may have been undone
}

// Repairs reports whether the field needs no further repair for the span with an index.
func (r Restored) Repairs(span int) bool { return len(r.Spans) == 0 || slices.Contains(r.Spans, span) }
