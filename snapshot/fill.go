package snapshot

import "context"

// Measured is a Store that knows how full it is.
type Measured interface {
	// Fill returns how full each part of the store is: each node of a cluster, or the one that there is.
	Fill(ctx context.Context) ([]Fill, error)
}

// Fill is how full a part of a store is.
type Fill struct {
	Part  string
	Used  int64 // bytes
	Limit int64 // bytes at which it takes no more; 0 if that is not known
	// AsyncReplicas counts the part's replicas if writes do not wait for any, so that a failover can lose confirmed
	// writes. It is 0 if the store was opened with a setting that accepts this.
	AsyncReplicas int
}

// MeasuredOf returns a store that knows how full it is, or nil if s does not.
func MeasuredOf(s Store) Measured {
	m, _ := Unsealed(s).(Measured)
	return m
}
