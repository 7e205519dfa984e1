package snapshot

import "context"

// Measured is implemented by a Store that can report its space usage.
type Measured interface {
	// Fill returns the space usage of each part of the store: each node of a cluster, or the single server.
	Fill(ctx context.Context) ([]Fill, error)
}

// Fill is the space usage of one part of a store.
type Fill struct {
	Part  string
	Used  int64 // bytes
	Limit int64 // bytes at which writes are rejected; 0 if unknown
}

// MeasuredOf returns s as a Measured, or nil if s cannot report its space usage.
func MeasuredOf(s Store) Measured {
	m, _ := Unsealed(s).(Measured)
	return m
}
