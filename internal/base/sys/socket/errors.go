package socket

import (
	"errors"
	"slices"
)

// Refused reports whether a connection failed because no process listens at its address.
func Refused(err error) bool { return isAny(err, refused) }

// Reset reports whether a read or write failed because the peer has closed the connection.
func Reset(err error) bool { return isAny(err, reset) }

// InUse reports whether listening failed because the port is taken.
func InUse(err error) bool { return isAny(err, inUse) }

func isAny(err error, targets []error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
