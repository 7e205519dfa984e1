package serve

import (
	"fmt"
	"os"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// leaveArchiveToServe013 returns unless a serve of release 0.13.0 has started this process for one of its hourly archives. It runs
// the build of its last reload for those until it is restarted, and only its own executable can still write one.
func leaveArchiveToServe013(args []string) {
	if len(args) > 0 && args[0] == "backup" && os.Getenv(flags.ResultVariable) != "" {
		err := execute(fmt.Sprintf("/proc/%d/exe", os.Getppid()))
		fmt.Fprintf(os.Stderr, "restart serve, which is of an earlier release: %v\n", err)
		os.Exit(1)
	}
}
