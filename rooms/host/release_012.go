package host

import (
	"os"
	"strconv"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/snapshot"
)

// passOnCheckpointLimit lets the program that replaces this one in a restart in place save rooms of the same size. After a
// rollback, 0.12.0 would otherwise apply its own default of 1 MiB.
func passOnCheckpointLimit() {
	if name := flags.EnvName("checkpoint-bytes"); os.Getenv(name) == "" {
		_ = os.Setenv(name, strconv.Itoa(snapshot.HostMaxBytes)) // the name is valid
	}
}
