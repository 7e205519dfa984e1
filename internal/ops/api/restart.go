package api

import (
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// RestartRequest selects a node and the options of its handover.
type RestartRequest struct {
	Host string `json:"host"` // a host or a gateway
	RestartOrder
}

// RestartOrder commands a node to perform a handover: a restart in place.
type RestartOrder struct {
	DryRun bool `json:"dry_run,omitempty"` // only report the plan
	Force  bool `json:"force,omitempty"`   // proceed even if rooms break or lose data

	// Undo runs the build from before the node's last BuildChange instead of the installed program.
	Undo bool `json:"undo,omitempty"`
	// Rollout is the ID of the rollout that gives the order. It is recorded in the BuildChange that this restart makes.
	Rollout string `json:"rollout,omitempty"`
	// Trial makes the node return to its previous build if it has to start again before its Verdict.
	Trial bool `json:"trial,omitempty"`
	// KeepOlder keeps the previous build instead of the running one, whose rollout was never finished.
	KeepOlder bool `json:"keep_older,omitempty"`
	// Accept names the findings that are intended. In those, the next program is not compared with this one.
	Accept []string `json:"accept,omitempty"`
	// RollsBack says that the installed program is an earlier build, so problems are not blamed on it as on a new one.
	// It is the supervisor that has checked it.
	RollsBack bool `json:"rolls_back,omitempty"`

	// Rehearse makes a dry run start the rehearsal of the next program, or report on it if it has the same value as before.
	Rehearse string `json:"rehearse,omitempty"`
	// Tolerate is the number of stored rooms that may break or lose data in a rehearsal.
	Tolerate int `json:"tolerate,omitempty"`
	// AcceptBuild is the ID of a build that has passed such a rehearsal. The host rehearses any other build before it restarts.
	AcceptBuild string `json:"accept_build,omitempty"`
}

// The states of a Rehearsal.
const (
	RehearsalNeedless = "needless" // the build is accepted
	RehearsalDue      = "due"
	RehearsalRunning  = "running"
	RehearsalDone     = "done"
)

// Rehearsal describes the check of a host's next program against the stored rooms.
type Rehearsal struct {
	Build string `json:"build"` // its ID
	State string `json:"state"`
	Rooms int    `json:"rooms,omitempty"` // loaded so far

	// The other fields are set when it is done.
	Report   []string `json:"report,omitempty"`   // lines for the operator
	Refusal  string   `json:"refusal,omitempty"`  // empty if the build has passed
	Findings []string `json:"findings,omitempty"` // the names of those in the refusal
}

// Confirmed lists the kinds whose rooms are saved in their new state version from now on.
type Confirmed struct {
	Confirmed []string `json:"confirmed"`
}

// RestartState describes a node's program, its last handover and, in a plan, the next one.
type RestartState struct {
	Node  string `json:"node"` // NAME#BOOT
	PID   int    `json:"pid"`
	Build string `json:"build"`
	State string `json:"state"` // serving, restarting or starting
	// Last describes the last handover. It is nil before the first.
	Last *Adoption `json:"last,omitempty"`
	// Failed is the reason why the last accepted restart command was not executed.
	Failed string `json:"failed,omitempty"`

	// The fields from Next to OneWay are set only in a plan.

	// Next is the program that a restart would run.
	Next *Description `json:"next,omitempty"`
	// Gone lists the kinds that the host serves and the next program does not.
	Gone []string `json:"gone,omitempty"`
	// Rebuilt reports that the next program has the name of the running one, but other contents.
	Rebuilt bool `json:"rebuilt,omitempty"`
	// Spare counts the rooms that would be handed over through the store, because shared memory seems too small.
	Spare int `json:"spare,omitempty"`
	// Changes describes how the next program changes the host's kinds.
	Changes []string `json:"changes,omitempty"`
	// Older reports that the next program cannot read some kind's state.
	Older bool `json:"older,omitempty"`
	// Irreversible reports that this program cannot read some kind's state once the next one has saved it.
	Irreversible bool `json:"irreversible,omitempty"`
	// OneWay lists those of these kinds that are not declared one-way.
	OneWay []string `json:"one_way,omitempty"`

	// Unconfirmed lists the kinds that are saved in the previous state version until the rolling upgrade is confirmed.
	Unconfirmed []string `json:"unconfirmed,omitempty"`

	NotReady string   `json:"not_ready,omitempty"` // why the node accepts no rooms or players
	Failures Failures `json:"failures"`

	// Players describes the connections in a gateway's last handover. It is nil before the first.
	Players *PlayersPassed `json:"players,omitempty"`

	// SharedChanges, set only in a plan, lists the shared state fields that the next program changes or removes.
	// Connected web clients may depend on them.
	SharedChanges []SharedChange `json:"shared_changes,omitempty"`

	// Change is nil unless a handover has brought the node's build, and the node has kept the previous one.
	Change *BuildChange `json:"change,omitempty"`
	// Vitals is nil for gateways.
	Vitals *Vitals `json:"vitals,omitempty"`

	// ClientChanges, set only in a plan, describes the other changes that break the current clients: those of join data, inputs,
	// requests, responses and messages.
	ClientChanges []string `json:"client_changes,omitempty"`
	// Rejections has those of them for which the next program rejects data.
	Rejections []Rejection `json:"rejections,omitempty"`
	// Rehearsal is set in the plan of a host that checks builds, and while it rehearses its next program.
	Rehearsal *Rehearsal `json:"rehearsal,omitempty"`
	// RolledBack, set only in a plan, reports that the node has returned from the installed build.
	RolledBack bool `json:"rolled_back,omitempty"`
}

// Rejection is a change by which a program rejects what clients or backends send to a handler, or takes a field of the shared
// state from them.
type Rejection struct {
	callstats.Handler
	Text        string `json:"text"`
	TypeRemoved bool   `json:"type_removed,omitempty"`
	Obsolete    string `json:"obsolete,omitempty"` // of a shared field or one that looks renamed, its name for Kind.Obsolete
}

// SharedState stands for the handler's name in a Rejection that concerns the shared state.
const SharedState = "shared"

// BuildChange describes a node's last handover to another build.
type BuildChange struct {
	From    string `json:"from"`
	To      string `json:"to"`
	AgoMS   int64  `json:"ago_ms"`
	Rollout string `json:"rollout,omitempty"`  // the same for the nodes that one command has restarted
	Undone  bool   `json:"undone,omitempty"`   // the node has returned to From
	OnTrial bool   `json:"on_trial,omitempty"` // the node awaits a Verdict
}

// Verdict ends a rollout at a node.
type Verdict struct {
	// Passed ends the trial of the node's build. Otherwise the node keeps the build that it runs, also at its next start,
	// in place of the installed one.
	Passed bool `json:"passed,omitempty"`
}

// VerdictRequest selects the node for a Verdict.
type VerdictRequest struct {
	Host string `json:"host"` // a host or a gateway
	Verdict
}

// SharedChange is a field of a kind's shared state that a program changes or removes.
type SharedChange struct {
	Kind string `json:"kind"`
	schema.Change
}

// String describes the change and its effect on connected clients.
func (c SharedChange) String() string { return c.OfShared(c.Kind) }

// Failures counts the failures of room code and state in a host's process, including its isolated kinds.
type Failures struct {
	Loads   int64 `json:"loads"`   // rooms that failed to load or start
	Panics  int64 `json:"panics"`  // panics in room code, and crashes of isolated kinds' processes
	Stuck   int64 `json:"stuck"`   // calls of room code that took more than a second
	Refused int64 `json:"refused"` // rooms whose checkpoint was too large or could not be encoded
	// Lost counts the rooms with stored data that the build has no place for.
	Lost int64 `json:"lost,omitempty"`
}

// Total returns the sum of the counts, except Lost.
func (f Failures) Total() int64 { return f.Loads + f.Panics + f.Stuck + f.Refused }

// Add adds the counts of g to f.
func (f *Failures) Add(g Failures) {
	f.Loads, f.Panics, f.Stuck, f.Refused = f.Loads+g.Loads, f.Panics+g.Panics, f.Stuck+g.Stuck, f.Refused+g.Refused
	f.Lost += g.Lost
}

// Adoption describes how a host adopted its predecessor's rooms in a handover.
type Adoption struct {
	Restarts int    `json:"restarts"` // handovers of this process so far
	Build    string `json:"build"`    // of the predecessor
	Rooms    int    `json:"rooms"`
	Shared   int    `json:"shared"` // restored from shared memory
	Stored   int    `json:"stored"` // restored from the store, on demand at the latest
	Other    int    `json:"other"`  // live on another host, closed, or failed to load
	// Rewound counts the rooms that rolled back to an earlier checkpoint, on any host. Lost counts those that are gone
	// or failed to load. All other rooms continued unchanged.
	Rewound  int     `json:"rewound"`
	Lost     int     `json:"lost"`
	Bytes    int64   `json:"bytes"`
	FrozenMS float64 `json:"frozen_ms"` // time to write the rooms
	AdoptMS  float64 `json:"adopt_ms"`  // time to adopt them
	TotalMS  float64 `json:"total_ms"`  // time from the command until the last room ran
	Error    string  `json:"error,omitempty"`
}

// PlayersPassed describes how a gateway's handover affected its players.
type PlayersPassed struct {
	Restarts int     `json:"restarts"` // handovers of this process so far
	Build    string  `json:"build"`    // of the predecessor
	Resumed  int     `json:"resumed"`  // connections whose clients had to resume
	PauseMS  float64 `json:"pause_ms"` // for which new connections waited
}

// Description is the output of a program's describe command.
type Description struct {
	Build string            `json:"build"`
	Kinds []KindDescription `json:"kinds"`

	Contents version.Contents `json:"contents,omitzero"`
}

// KindDescription describes a kind that a program serves.
type KindDescription struct {
	Kind         string `json:"kind"`
	StateVersion uint32 `json:"state_version"`
	// Writes is the state version in which rooms are saved until the rolling upgrade is confirmed.
	Writes uint32 `json:"writes"`
	OneWay bool   `json:"one_way,omitempty"`
}

// Kind returns the description of a kind, or nil if the program does not serve it.
func (d *Description) Kind(name string) *KindDescription {
	for i := range d.Kinds {
		if d.Kinds[i].Kind == name {
			return &d.Kinds[i]
		}
	}
	return nil
}
