// Package snapshot, which games do not need, stores room checkpoints and journals, and the claims that fence them.
//
// [Store] is the interface. Packages redisstore and sqlitestore implement it, and package storetest is its conformance
// suite. Only the store grants the right to write a room; gossip and the directory provide hints (see
// docs/design/architecture.md).
package snapshot

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Holder identifies one lease of a process: the node's name, its boot ID, and a count of the leases that it has taken.
// A lease that has ended is never renewed; the process takes a new one with a higher count. Holders are compared as
// strings.
type Holder string

// Split splits a holder of the form PROCESS/COUNT. It returns false if the holder has another form.
func (h Holder) Split() (process string, count uint64, ok bool) {
	at := strings.LastIndexByte(string(h), '/')
	if at <= 0 || h[at+1:] == "" || h[at+1] == '+' {
		return "", 0, false
	}
	count, err := strconv.ParseUint(string(h[at+1:]), 10, 53)
	return string(h[:at]), count, err == nil && count > 0
}

// Nonce is a random value that is new for each claim. It distinguishes two claims with the same epoch, which a store
// can issue after losing data.
type Nonce uint64

// Claim is the right to write one room. It is valid until another claim replaces it.
type Claim struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Epoch       wire.Epoch
	Nonce       Nonce
}

// ClaimRequest requests a claim on a room. A retry with the same nonce returns the same claim.
type ClaimRequest struct {
	Room   wire.RoomID
	Holder Holder
	Nonce  Nonce
	Mode   wire.Mode // ModeJoin, ModeCreate or ModeJoinOrCreate
	// Floor is the highest epoch of the room that the caller knows, or 0. It must be below MaxFloor. The new epoch is
	// higher than Floor, than all earlier epochs, and than the store's clock in milliseconds. If Floor is set and the
	// store has no record of the room, the store has lost it and returns ErrMissing, unless Mode is ModeCreate.
	Floor wire.Epoch
	// Incarnation is 0 in ordinary claims. A running instance sets it to reclaim its room after the store lost it, and
	// Mode is then ignored. A store that has no record of the room, or only of earlier incarnations, adopts this
	// incarnation with no data. A store that knows that the incarnation has ended returns ErrNoRoom.
	Incarnation wire.Incarnation
	// Restore is set, together with Incarnation, by a caller that has the room's state after the store rolled back. The
	// new epoch is exactly Floor+1, so that of two such callers the one with the higher epoch wins, in either order.
	// The claim is granted regardless of the current holder, if the stored epoch is not above Floor and the room was
	// not closed at Floor. Otherwise the result is ErrNoRoom if the incarnation has ended, or else ErrFenced. A retry
	// with the same nonce and another holder passes the claim to that holder.
	Restore bool
	// Reserve is set, together with ModeCreate, by a caller that will store the room's data itself. Until then the store
	// treats the room as lost, like an adopted incarnation with no data, so that nobody can start it empty.
	Reserve bool
	// Guard prevents a store that is not as the caller observed it, such as after a rollback, from granting the claim.
	Guard Guard
}

// Guard describes what the caller of a claim has observed of the store. Zero fields are not checked.
type Guard struct {
	// Process, Beat and Server come from the caller's last heartbeat. A store that has lost that heartbeat, or that
	// runs on a different server, returns ErrUnknown. They are checked only by a store that keeps all its data on one
	// server, can read the heartbeat and the room atomically, reports that server in its heartbeats, and can lose writes.
	Process string
	Beat    uint64
	Server  string
	// Epoch is an epoch that the room has had. A store whose record of the room is older returns ErrMissing.
	Epoch wire.Epoch
	// Unseen is higher than every incarnation of the room that the caller has seen. A store that has the tombstone of
	// this incarnation or a later one returns ErrNoRoom: a room has begun and ended since the caller looked.
	Unseen wire.Incarnation
}

// ClaimResult is the result of a claim for one room. Err is nil, ErrNoRoom (for ModeJoin), ErrExists (for ModeCreate),
// a *HeldError, ErrMissing if the room's record exists but its checkpoint is lost, ErrBehind, or an error documented for
// Restore or Guard.
type ClaimResult struct {
	Claim   Claim
	Created bool   // the room starts empty: no earlier incarnation is open
	Data    []byte // the room's checkpoint, or nil if it never saved one
	Journal Journal
	// Damage is the reason why the checkpoint or the journal is unreadable. If it is set, Data and Journal must not be
	// used. It is a *Damage if Mend can repair it. Only stores returned by Sealed detect damage; others return what
	// they hold.
	Damage error
	Note   []byte // as Store.Note wrote it, or nil
	Err    error
}

// Damage reports that a checkpoint, or a journal starting at some entry, is corrupt.
type Damage struct {
	Entry uint64 // the first corrupt journal entry, or 0 for the checkpoint
	Err   error
}

// Error describes what is damaged, and how.
func (d *Damage) Error() string {
	if d.Entry > 0 {
		return fmt.Sprintf("journal entry %d: %v", d.Entry, d.Err)
	}
	return d.Err.Error()
}

// Unwrap returns the underlying error.
func (d *Damage) Unwrap() error { return d.Err }

// Journal holds the entries appended to a room since its checkpoint. Entry numbers continue across all claims of an
// incarnation.
type Journal struct {
	Base    uint64   // the checkpoint covers the entries up to this number
	Entries [][]byte // the first is Base+1
}

// Last returns the number of the last entry.
func (j Journal) Last() uint64 { return j.Base + uint64(len(j.Entries)) }

// After returns the journal that remains after a checkpoint covers the entries up to number n.
func (j Journal) After(n uint64) Journal {
	if n <= j.Base {
		return j
	}
	return Journal{Base: n, Entries: j.Entries[min(n-j.Base, uint64(len(j.Entries))):]}
}

// AppendRequest appends entries to a room's journal under a claim. First is the number of the first entry. The store
// skips entries that it already has or that a checkpoint covers, so a retry is safe; callers must never reuse a number
// for a different entry. If the store is missing entries before First, the result is ErrGap.
type AppendRequest struct {
	Claim   Claim
	First   uint64
	Entries [][]byte
}

// SaveRequest stores a checkpoint under a claim. Seq counts the room's saves, from 1. It must not decrease within an
// epoch, or be reused for different data. A save whose Seq is at or below the stored one succeeds without writing, so a
// retry is safe.
type SaveRequest struct {
	Claim Claim
	Seq   uint64
	Data  []byte // not retained after the call returns
	// Journal is the number of the last journal entry that the checkpoint covers, or 0 if the room has no journal. The
	// store deletes the entries up to it in the same atomic step.
	Journal uint64
	// Extra is the number of bytes by which Data may exceed the store's limit. It is for pending work, which a room can
	// get rid of only after storing it.
	Extra int
}

// NoteRequest replaces a room's note: metadata that the room's next holder needs in addition to the checkpoint. The
// note is deleted when the incarnation ends. Number must increase with each note of a room; a request whose Number is
// at or below the stored one succeeds without writing.
type NoteRequest struct {
	Claim  Claim
	Number uint64
	Note   []byte
}

// CloseRequest ends an incarnation permanently. A tombstone records its epoch.
type CloseRequest struct {
	Claim Claim
}

// HandOffRequest passes a current claim to another holder. The store does not check that holder's lease. A retry with
// the same nonce returns the same claim, as long as that claim is current.
type HandOffRequest struct {
	Claim  Claim  // the outgoing claim
	Holder Holder // the next holder
	Nonce  Nonce  // the next claim's nonce
	// Seq and Data are a checkpoint that is saved atomically with the hand-off, under the next claim. If Seq is 0, the
	// stored checkpoint is kept.
	Seq  uint64
	Data []byte
	// Journal is as in SaveRequest: entries up to it are deleted. Later entries stay with the room.
	Journal uint64
	Extra   int // as in SaveRequest
}

// HoldRequest moves a current claim to a later lease of the same process, keeping its epoch and nonce. Any host can
// take over a claim whose lease has ended; Hold protects the claim again.
type HoldRequest struct {
	Claim  Claim
	Holder Holder // NAME/COUNT; see Holder.Split
}

// HandOffResult is the result for one room: the next claim, or ErrFenced, ErrMissing or ErrTooBig.
type HandOffResult struct {
	Claim Claim
	Err   error
}

// MendRequest repairs a room, under a current claim, by quarantining its unreadable data. If that is the checkpoint,
// the previous checkpoint replaces it and the journal is emptied. Otherwise the journal is truncated at Entry. The
// removed data is kept for a limited time, for inspection. A claim replaces its checkpoint at most once: a retry
// returns the same result.
type MendRequest struct {
	Claim Claim
	Entry uint64 // the first journal entry to remove, or 0 for the checkpoint
}

// MendResult is the room's state after the repair. Err is nil, ErrFenced, or ErrMissing if there is no previous
// checkpoint, in which case nothing was changed.
type MendResult struct {
	Data    []byte
	Journal Journal
	Damage  error // as in ClaimResult
	Err     error
}

// Entry is one room in a listing.
type Entry struct {
	Claim  Claim
	Holder Holder
	Closed bool
	Bytes  int64 // size of the checkpoint or, for a busy room, of a recent one; 0 if there is none
}

// Errors for individual rooms in a batch.
var (
	ErrNoRoom = errors.New("no such room")
	ErrExists = errors.New("room exists")
	// ErrFenced means that another claim holds the room. A room instance that receives it must stop.
	ErrFenced = errors.New("another claim holds the room")
	// ErrMissing means that the store has lost data: the caller holds a claim, but the store has no record of the room,
	// or only an older epoch. The caller must claim the room again with Restore, its incarnation and its epoch as
	// Floor, and then save its full state.
	//
	// From a load or an ordinary claim, it means that the room's state is lost. Either the record exists without a
	// checkpoint, which can happen if none was saved since a running instance reclaimed the room, or the room is known
	// to have existed and has no record. Such a room never starts empty.
	ErrMissing = errors.New("store has lost the room")
	// ErrBehind means that the store knows that it lacks confirmed writes of the room. It grants no claim but one that restores
	// the room, and takes no write but a checkpoint. It is returned wrapped.
	ErrBehind = errors.New("the room lacks its latest writes")
	// ErrGap means that the store has lost journal entries that precede the appended ones. The caller must save a
	// checkpoint, which covers them. It is returned wrapped.
	ErrGap = errors.New("journal has a gap")
	// ErrTooBig means that the checkpoint, or the journal with the new entries, exceeds the store's limit. It is
	// returned wrapped.
	ErrTooBig = errors.New("checkpoint exceeds the size limit")
	// ErrLeaseEnded means that the lease expired, or that another process ended it.
	ErrLeaseEnded = errors.New("lease has ended")
	// ErrFull means that the store is out of space, and saves nothing until space is freed. It is returned wrapped.
	ErrFull = errors.New("the store is full")
	// ErrUnknown means that the outcome for one room in a batch is unknown, for example because one node of a cluster
	// did not respond. The caller should retry. It is returned wrapped.
	ErrUnknown = errors.New("outcome unknown")
	// ErrBadRequest means that the request is invalid for any store: an unknown mode, an invalid room name or a number
	// out of range. It is returned wrapped.
	ErrBadRequest = errors.New("invalid store request")
)

// Limits that apply to every store.
const (
	// DefaultMaxBytes is the maximum size of an encoded checkpoint in a store that is opened without a limit.
	DefaultMaxBytes = 1 << 20
	// HostMaxBytes is the limit with which a room host opens its store, unless it has --checkpoint-bytes.
	HostMaxBytes = 8 << 20
	// MaxJournalEntries is the maximum length of a room's journal. Appending more fails with ErrTooBig until a
	// checkpoint truncates the journal.
	MaxJournalEntries = 1 << 16
	// MaxEntryBytes is the maximum size of a journal entry.
	MaxEntryBytes = 128 << 10
	// MaxNoteBytes is the maximum size of a note.
	MaxNoteBytes = 4 << 10
	// MaxFloor is the exclusive upper limit of ClaimRequest.Floor. It keeps epochs and save counts below 2^53, which
	// Redis scripts can represent exactly.
	MaxFloor = 1 << 52
	// TombstonesKept is how long a store knows that a room has closed.
	TombstonesKept = 7 * 24 * time.Hour
	// DefaultTimeout is the timeout of a call whose context has no deadline.
	DefaultTimeout = 5 * time.Second
)

// HeldError is the result of a claim on a room whose holder has a live lease.
type HeldError struct {
	Holder Holder
	Epoch  wire.Epoch
}

// Error returns a message that names the holder.
func (e *HeldError) Error() string { return "room is held by " + string(e.Holder) }

// Store stores claims, leases, checkpoints and journals. All methods are safe for concurrent use. Each uses the
// context's deadline, or DefaultTimeout if there is none.
//
// An error for the call as a whole means that the outcome is unknown, never that a room does not exist. All operations
// are idempotent, so the caller can retry them unchanged. Results are in the order of the requests. A batch is not a
// transaction: each room succeeds or fails independently.
type Store interface {
	Reminders
	Receipts
	Tables
	Copies

	// TakeLease starts a lease that lasts at most ttl. It returns ErrLeaseEnded if the holder was used before.
	TakeLease(ctx context.Context, h Holder, ttl time.Duration) error
	// RenewLease extends a lease to ttl from now, or returns ErrLeaseEnded.
	RenewLease(ctx context.Context, h Holder, ttl time.Duration) error
	// EndLease ends a lease immediately. The process itself calls it, or another process that has proof that the holder
	// is gone. Ending a lease twice has no effect.
	EndLease(ctx context.Context, h Holder) error
	// LeaseAlive reports whether a lease is live.
	LeaseAlive(ctx context.Context, h Holder) (bool, error)

	// Claim claims rooms that have no holder, or whose holder is the caller or has no live lease.
	Claim(ctx context.Context, reqs []ClaimRequest) ([]ClaimResult, error)
	// Check returns nil for each claim that is still current, and ErrFenced or ErrMissing for the others.
	Check(ctx context.Context, claims []Claim) ([]error, error)
	// Save stores checkpoints and returns nil, ErrFenced, ErrMissing or ErrTooBig for each. It keeps the previous
	// checkpoint for Mend.
	Save(ctx context.Context, reqs []SaveRequest) ([]error, error)
	// Append appends to journals and returns nil, ErrFenced, ErrMissing, ErrGap or ErrTooBig for each. It appends all
	// of a room's entries or none.
	Append(ctx context.Context, reqs []AppendRequest) ([]error, error)
	// Note stores notes and returns nil, ErrFenced, ErrMissing or ErrTooBig for each.
	Note(ctx context.Context, reqs []NoteRequest) ([]error, error)
	// Close ends rooms permanently and returns nil, ErrFenced or ErrMissing for each.
	Close(ctx context.Context, reqs []CloseRequest) ([]error, error)
	// Hold moves claims to a later lease of their process and returns nil, ErrFenced or ErrMissing for each. A claim
	// that is already under an even later lease is left unchanged.
	Hold(ctx context.Context, reqs []HoldRequest) ([]error, error)
	// HandOff passes claims to other holders, each with a higher epoch.
	HandOff(ctx context.Context, reqs []HandOffRequest) ([]HandOffResult, error)
	// Mend repairs rooms by quarantining damaged checkpoints and journal entries.
	Mend(ctx context.Context, reqs []MendRequest) ([]MendResult, error)
	// Load reads rooms without claiming them.
	Load(ctx context.Context, rooms []wire.RoomID) ([]LoadResult, error)
	// List returns one page of all rooms, in no particular order. Start with the cursor "" and continue with next until
	// it is "". A page may be empty.
	List(ctx context.Context, cursor string, most int) (page []Entry, next string, err error)

	// Beat records a process's nth heartbeat, counting from 1. The result lets the process detect that the store has
	// lost all its data, or its latest writes. A number at or below the stored one changes nothing, so 0 only reads.
	Beat(ctx context.Context, process string, n uint64) (Beat, error)
	// Shut closes the store's connections.
	Shut() error
}

// Beat is the store's response to a heartbeat.
type Beat struct {
	// Mark is the store ID. It is generated at random when the store is first used, and is lost with the data, so a
	// changed Mark means a different store.
	Mark string
	// Last is the process's previous heartbeat, according to the store. If it is lower than an acknowledged heartbeat,
	// the store has lost the writes made since then.
	Last uint64
	// Time is the store's clock, which processes use as their common time. It is zero if the store does not report it.
	Time time.Time
	// Server identifies the running servers that hold the data. A changed value means a restart or a failover, which
	// may have lost the writes made after the last heartbeat. It is empty if the store does not report it.
	Server string
}

// LoadResult is one room's state in the store. Data is nil if the room has no checkpoint. Err is nil, ErrNoRoom or
// ErrMissing.
type LoadResult struct {
	Claim  Claim
	Holder Holder
	Closed bool
	Data   []byte

	Journal Journal
	Note    []byte
	Err     error
}
