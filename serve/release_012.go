package serve

import (
	"strconv"

	"github.com/limpet-games/limpet/snapshot"
)

// withCheckpointLimit puts this release's default before a host's variables, which override it. After a rollback, a host of
// 0.12.0 would otherwise stop saving rooms of more than 1 MiB.
func withCheckpointLimit(env []string) []string {
	return append([]string{setting("checkpoint-bytes", strconv.Itoa(snapshot.HostMaxBytes))}, env...)
}
