package api

import "time"

// Loss says what the store lacks, and where it may still be.
type Loss struct {
	// Waiting says which rooms wait for a restore, and why. It is empty if none does.
	Waiting []string `json:"waiting"`
	// Backups is nil if the hosts know of none, or cannot read them.
	Backups      *BackupsKept `json:"backups,omitempty"`
	BackupsError string       `json:"backups_error,omitempty"`
	Unreached    []Unreached  `json:"unreached,omitempty"`
}

// BackupsKept describes the backups in one place.
type BackupsKept struct {
	In     string    `json:"in"`
	Count  int       `json:"count"`
	Oldest time.Time `json:"oldest"`
	Newest time.Time `json:"newest"`
}

// LossAccepted is the result of accepting the loss of the store's data.
type LossAccepted struct {
	Accepted bool `json:"accepted"` // false if there was no loss, or it had been accepted before
}
