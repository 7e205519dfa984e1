package api

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/snapshot"
)

// Data reads and replaces the state of rooms, with a host's build of the game.
type Data interface {
	Changes
	// Export returns the state of a room that is live on this host, or else a stored one.
	Export(context.Context, ExportOrder) (Exported, error)
	// Import replaces the state of a room that is live on this host, and returns once that is durable.
	Import(context.Context, ImportOrder) (Imported, error)
	// Repair is like Import, for a broken room, which it changes in the store.
	Repair(context.Context, ImportOrder) (Imported, error)
	// Close closes a room that is live on this host, and CloseStored one that no host runs. Both keep a copy if they can,
	// and then set Change.
	Close(context.Context, RoomOrder) (RoomOrder, error)
	CloseStored(context.Context, RoomOrder) (RoomOrder, error)
	// BringBack brings back a room that is gone. Its result is zero if there is no data for that.
	BringBack(context.Context, BringBackOrder) (Returning, error)
	// Archived describes what unarchiving would bring back. Its result is zero if there is no such archive.
	Archived(context.Context, RoomName) (Returning, error)
	// Scan reads a part of the stored rooms, without starting them.
	Scan(context.Context, ScanOrder) (ScanPage, error)
	// Profiles searches a part of the stored rooms of users, without starting them.
	Profiles(context.Context, ProfilesOrder) (ProfilesPage, error)
	// UserRooms lists the rooms of this program's kinds that take part in the export or deletion of a user.
	UserRooms(context.Context, UserOrder) ([]UserRoom, error)
	// DeleteCopies deletes the copies that hosts have kept of rooms.
	DeleteCopies(context.Context, DeleteCopiesOrder) error
}

// The maximum sizes of a state's JSON.
const (
	MaxStateBytes = 64 << 20 // eight times the default limit of a checkpoint
	MaxShownBytes = 3 << 20  // with ExportOrder.WithOrder
)

// The values of ExportOrder.From, besides "" for the current state, and an age such as 1d for a backup.
const (
	FromStore  = "store"  // as last saved, without starting the room
	FromImport = "import" // before the latest import
)

// ExportOrder asks for the state of a room.
type ExportOrder struct {
	Room     string      `json:"room"`            // KIND/NAME
	Field    string      `json:"field,omitempty"` // only this part, such as Items.sword
	From     string      `json:"from,omitempty"`
	Copy     string      `json:"copy,omitempty"`      // the key of one of the room's copies
	Backup   *StoredCopy `json:"backup,omitempty"`    // convert this in place of the cluster's data
	WithEdit bool        `json:"with_edit,omitempty"` // with Copy: return its edit, if it has one, in place of the state
	// WithOrder asks for Exported.Order, to show the state. Without Field, that is refused above MaxShownBytes.
	WithOrder bool `json:"with_order,omitempty"`
}

// StoredCopy is a room as a store has it, which may be sealed.
type StoredCopy struct {
	Claim   snapshot.Claim   `json:"claim"`
	Data    []byte           `json:"data"`
	Journal snapshot.Journal `json:"journal"`
	Note    []byte           `json:"note"`
}

// Exported is the state of a room, or one field of it. It is also the format of exported files.
type Exported struct {
	Room      string          `json:"room"`
	Field     string          `json:"field,omitempty"`
	Version   uint32          `json:"state_version"`
	Revision  string          `json:"revision,omitempty"`  // a hash of State
	Saved     time.Time       `json:"saved,omitzero"`      // of the checkpoint, unless the state is current
	NotBefore time.Time       `json:"not_before,omitzero"` // a current state is not older than this; see AsOf
	Lost      []string        `json:"lost,omitempty"`      // stored data that the build has no place for
	Found     string          `json:"found,omitempty"`     // in a search, the values that the conditions have met
	Edit      json.RawMessage `json:"edit,omitempty"`      // with ExportOrder.WithEdit, the document.Edit that followed
	Runtime   json.RawMessage `json:"runtime,omitempty"`   // with a whole state, the room's members and timers, for roomtest.Load
	State     json.RawMessage `json:"state,omitempty"`

	Edited *document.Difference `json:"edited,omitempty"` // the changes in Edit
	Order  []string             `json:"order,omitempty"`  // the fields of the state's structs, in the order in which to show them
}

// UnknownAge is the result of Exported.AsOf for a state that may have any age.
var UnknownAge = time.Unix(0, 0).UTC()

// AsOf returns a time that the state is not older than. Users who were deleted before it are not in the state.
func (e Exported) AsOf() time.Time {
	return slices.MaxFunc([]time.Time{UnknownAge, e.Saved, e.NotBefore}, time.Time.Compare)
}

// BringBackOrder brings back a room that is gone. If the copy from its end is kept, the room returns from that.
// Otherwise it returns from Copy or Backup, or is created.
type BringBackOrder struct {
	Room   string      `json:"room"`
	Copy   string      `json:"copy,omitempty"`
	Backup *StoredCopy `json:"backup,omitempty"`
	AsOf   time.Time   `json:"as_of,omitzero"` // of the source; see Exported.AsOf
	Change string      `json:"change,omitempty"`
	DryRun bool        `json:"dry_run,omitempty"`
	// Replace closes a new room that has taken the name.
	Replace bool `json:"replace,omitempty"`
}

// Returning describes the data from which a room is brought back.
type Returning struct {
	Room  string    `json:"room"`
	AsOf  time.Time `json:"as_of"`           // see Exported.AsOf
	Taken bool      `json:"taken,omitempty"` // with Replace: it has not returned, because a new room must be closed first
}

// ImportOrder changes the state of a room, or one field of it. It has either State or Edit.
type ImportOrder struct {
	Room     string          `json:"room"`
	Field    string          `json:"field,omitempty"`
	Version  *uint32         `json:"state_version,omitempty"` // of State; if set, the build must have it
	Revision string          `json:"revision,omitempty"`      // of what is replaced; required unless Force or DryRun is set
	Force    bool            `json:"force,omitempty"`
	DryRun   bool            `json:"dry_run,omitempty"`
	State    json.RawMessage `json:"state,omitempty"`
	Change   string          `json:"change,omitempty"` // the ID of the change that it is part of; by default, one of its own
	// Edit is merged with what has changed since, and needs no Revision. With Force, it wins its conflicts.
	Edit *document.Edit `json:"edit,omitempty"`
	// AsOf is set if the data is an earlier state, to keep deleted users out; see Exported.AsOf. Source is the room that
	// had it, if that is another.
	AsOf   time.Time `json:"as_of,omitzero"`
	Source string    `json:"source,omitempty"`
}

// Imported describes what an import has changed or, in a dry run, would change.
type Imported struct {
	Room     string `json:"room"`
	Revision string `json:"revision"` // of what is replaced
	Applied  bool   `json:"applied"`  // false in a dry run, and if nothing differs
	document.Difference
}

// ScanOrder selects stored rooms: those of Kind that meet Where, or those of any kind that mention a user.
type ScanOrder struct {
	Kind     string `json:"kind,omitempty"`
	Where    string `json:"where,omitempty"`
	Field    string `json:"field,omitempty"`
	States   bool   `json:"states,omitempty"` // return the states too
	Mentions string `json:"mentions,omitempty"`
	SeatsOf  string `json:"seats_of,omitempty"` // a user, whose member in each room is returned as Exported.Found
	After    string `json:"after,omitempty"`    // Next of the previous page
}

// ScanPage is the result of scanning a part of the store. A room may occur in several pages.
type ScanPage struct {
	Rooms   []Exported   `json:"rooms"`
	Failed  []FailedRoom `json:"failed"`
	Scanned int          `json:"scanned"`
	// Unknown lists the fields in Where that no room of this page has.
	Unknown []string `json:"unknown"`
	Next    string   `json:"next"` // "" if the scan is complete
}

// FailedRoom is a room that a command could not handle.
type FailedRoom struct {
	Room  string `json:"room"`
	Error string `json:"error"`
}

// DeleteCopiesOrder names the rooms of a user who is being deleted.
type DeleteCopiesOrder struct {
	Own []string `json:"of_deploys"` // the user's rooms, which lose all their copies
	// Mentioning has the global rooms too. They keep their copies, because they are told of the deletion again when one
	// returns, but lose a stored original from before an import.
	Mentioning []string `json:"of_imports"`
}

// UserOrder names a user.
type UserOrder struct {
	User string `json:"user"`
}

// UserRoom is a room that may have data of a user.
type UserRoom struct {
	Room    string `json:"room"`
	Own     bool   `json:"own"`             // of a kind with one room per user; otherwise it is global
	Deletes bool   `json:"deletes"`         // it has a route for rooms.UserDeleted
	Exports bool   `json:"exports"`         // it has a route for rooms.UserExport
	Ranks   bool   `json:"ranks,omitempty"` // it is the main room of a leaderboard
	Seats   bool   `json:"seats,omitempty"` // Room is the name of a kind whose seats belong to users
	Table   bool   `json:"table,omitempty"` // it is the room of a rooms.Table
}

// Tables lists the rooms of the game's tables.
type Tables struct {
	Rooms []string `json:"rooms"`
}

// UserData is the export of a user.
type UserData struct {
	User     string                     `json:"user"`
	Exported time.Time                  `json:"exported"`
	Rooms    map[string]json.RawMessage `json:"rooms"`  // the state of the user's own rooms
	Global   map[string]json.RawMessage `json:"global"` // the responses of global rooms to rooms.UserExport
	History  []Event                    `json:"history"`
	Unknown  bool                       `json:"unknown,omitempty"` // see UserStatus
	Deleted  bool                       `json:"deleted,omitempty"` // with Unknown: a deletion of the ID is on record
}

// UserDeletion is the progress of a deletion, which continues until it is done.
type UserDeletion struct {
	User     string   `json:"user"`
	Done     bool     `json:"done"`
	Waiting  string   `json:"waiting,omitempty"`  // why it is not done
	Erased   []string `json:"erased"`             // the user's own rooms that this request has found
	Told     []string `json:"told"`               // the global rooms that have handled rooms.UserDeleted
	Unseated []string `json:"unseated,omitempty"` // the rooms in which this request has freed a seat of the user
	Unknown  bool     `json:"unknown,omitempty"`  // there was nothing to delete; see UserStatus

	// Scans has the ScanPage.Next of each kind in which a host has looked for the user's seats.
	Scans map[string]string `json:"-"`
}
