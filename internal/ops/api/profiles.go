package api

import (
	"cmp"
	"encoding/json"
	"time"
)

// MaxProfiles is the maximum number of profiles in one page of a search.
const MaxProfiles = 50

// ProfilesOrder selects the rooms that belong to users: those of User, or else those whose user's ID or display name
// contains Text.
type ProfilesOrder struct {
	User  string   `json:"user,omitempty"`
	Users []string `json:"users,omitempty"` // instead, one room with a name for each of at most MaxProfiles users
	Text  string   `json:"text,omitempty"`
	After string   `json:"after,omitempty"` // Next of the previous page
}

// ProfilesPage has the best matches in a part of the store, the best first. A room may occur in several pages.
type ProfilesPage struct {
	Profiles   []Profile `json:"profiles"`
	Scanned    int       `json:"scanned"`    // the users' rooms in that part
	Unreadable int       `json:"unreadable"` // those of them whose display names are unknown because of an error
	Next       string    `json:"next"`       // "" if the search is complete
}

// Match says how well a profile matches a search. Greater is better.
type Match int

// The matches.
const (
	MatchNone Match = iota
	MatchPart
	MatchStart
	MatchWhole
)

// Profile describes a room of a kind with one room per user.
type Profile struct {
	Room  string    `json:"room"`
	User  string    `json:"user"`            // empty if the room's name is a hash, and its state does not have the ID
	Name  string    `json:"name"`            // the user's display name, if it has one
	Login string    `json:"login,omitempty"` // if the room is an account, the name of its first login
	Used  time.Time `json:"used"`            // when it was last loaded or unloaded
	Live  bool      `json:"live"`
	Match Match     `json:"match"`
	Error string    `json:"error,omitempty"` // why its state cannot be read
}

// Compare orders profiles by their match, and then by their last use, the best first.
func (p Profile) Compare(other Profile) int {
	return cmp.Or(cmp.Compare(other.Match, p.Match), other.Used.Compare(p.Used), cmp.Compare(p.Room, other.Room))
}

// UserStatus says whether an ID belongs to anybody.
type UserStatus struct {
	// Unknown is set only if all nodes have responded, and the ID has no connection, membership, room, entry in a global
	// room or history.
	Unknown bool `json:"unknown"`
}

// Leaderboards lists the game's leaderboards.
type Leaderboards struct {
	Boards []Leaderboard `json:"boards"`
}

// Leaderboard has the live top of a board, as players see it, or else an error.
type Leaderboard struct {
	Room  string          `json:"room"`
	Top   json.RawMessage `json:"top,omitempty"`
	Error string          `json:"error,omitempty"`
}
