package serve

import (
	"os"
	"path/filepath"
	"strings"
)

// unitsRollout translates the command in the units that install of 0.13.0 has written, so that systemctl reload and the renewal
// of certificates keep working. Only those units run it as ./current/bin/GAME.
func unitsRollout(args []string) []string {
	if len(args) == 2 && args[0] == "reload" && strings.HasPrefix(os.Args[0], "./"+filepath.Join(currentLink, binDir)) {
		return []string{"rollout", args[1]}
	}
	return args
}
