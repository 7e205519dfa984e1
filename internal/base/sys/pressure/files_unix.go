//go:build unix

package pressure

import (
	"math"
	"syscall"
)

// filesAllowed returns the process's file descriptor limit, or 0 if unknown.
func filesAllowed() int64 {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil || r.Cur > math.MaxInt64 {
		return 0
	}
	return int64(r.Cur)
}
