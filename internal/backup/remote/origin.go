package remote

import (
	"errors"

	"github.com/limpet-games/limpet/internal/backup"
)

// A backup of a Redis that has lost data would be the newest, which a restore takes, and would make the whole ones expire.

var (
	// ErrAwaitsRestore means that Redis is known to have lost data.
	ErrAwaitsRestore = errors.New("the Redis has lost data, so it is not backed up: restore it, or run limpet accept-loss")
	// ErrOtherStore means that Redis has lost data or was replaced since the last backup, and that no host has recorded it.
	ErrOtherStore = errors.New("the Redis has lost data or was replaced since the last backup, so it is not backed up: restore it, " +
		"or if it is right, run limpet backup --take-over")
)

// checkOrigin returns an error if the copy of Redis must not follow the last backup.
func (a *attempt) checkOrigin() error {
	switch {
	case a.ofRedis == nil:
		return nil
	case a.ofRedis.Origin.AwaitsRestore:
		return ErrAwaitsRestore
	case !a.ofRedis.Origin.Continues(a.origin) && a.head != (ID{}) && !a.isToTakeOver():
		return ErrOtherStore
	}
	return nil
}

// origin returns the store of a backup of Redis, and otherwise zero.
func (m Manifest) origin() backup.Origin {
	if m.OfRedis == nil {
		return backup.Origin{}
	}
	return m.OfRedis.Origin
}
