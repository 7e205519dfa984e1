package redisstore

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
)

// Used reports whether a host has used the store. It changes nothing, whereas a heartbeat would create the store ID.
func (s *Store) Used(ctx context.Context) (bool, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	kind, err := s.client.Type(ctx, s.guardKey()).Result()
	if err != nil {
		return false, fmt.Errorf("look up store ID: %w", explained(err))
	}
	return kind == "string", nil
}

// Use says how a store is used.
type Use struct {
	HasRooms   bool // open or closed
	HasHosts   bool // that are running
	Incomplete bool // an import has not ended
}

// Use scans all keys, and changes nothing.
func (s *Store) Use(ctx context.Context) (u Use, err error) {
	found, err := s.survey(ctx)
	if err == nil {
		_, u.Incomplete, err = s.importState(ctx)
	}
	if err != nil {
		return u, fmt.Errorf("look for rooms and running hosts: %w", explained(err))
	}
	u.HasRooms, u.HasHosts = found.room, found.live
	return u, nil
}
