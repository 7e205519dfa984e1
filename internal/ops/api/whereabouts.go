package api

import (
	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// Whereabouts is what one node knows of where a room is.
type Whereabouts struct {
	Owners []directory.NodeID `json:"owners"` // the hosts that keep its entry in the directory

	// A host has these.
	Entry      *Location `json:"entry,omitempty"` // in its part of the directory
	Instance   *Instance `json:"instance,omitempty"`
	Claim      *Claim    `json:"claim,omitempty"` // nil if the store has no such room, or has failed
	StoreError string    `json:"store_error,omitempty"`

	// A gateway has these.
	Attached *Location `json:"attached,omitempty"` // where it has attached its members
	Finding  bool      `json:"finding,omitempty"`  // they wait while it looks for the room
}

// Location names an instance of a room.
type Location struct {
	Node  directory.NodeID `json:"node"`
	Epoch wire.Epoch       `json:"epoch"`
}

// Instance is a room in a host's memory.
type Instance struct {
	Epoch    wire.Epoch `json:"epoch"`
	Nonce    uint64     `json:"nonce,string"`
	Unleased bool       `json:"unleased,omitempty"` // its host has no lease
	Changing bool       `json:"changing,omitempty"` // it migrates, or is being checked against the store
}

// Claim is the store's record of which host may write a room.
type Claim struct {
	Location          // without a node if no host holds it
	Nonce      uint64 `json:"nonce,string"`
	LeaseAlive bool   `json:"lease_alive,omitempty"`
	Closed     bool   `json:"closed,omitempty"`
}
