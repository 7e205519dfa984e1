package host

import (
	"cmp"
	"runtime/debug"

	"github.com/rs/zerolog"
)

// SQLite is translated to Go for one version of this module, and the store calls the module directly. Another
// dependency of a game, or go get -u, can select a different version that still compiles.
const (
	libcModule = "modernc.org/libc"
	testedLibc = "v1.80.1"
)

// warnOfUntestedLibc logs a warning if a build has another version than testedLibc.
func warnOfUntestedLibc(log zerolog.Logger, build *debug.BuildInfo) {
	for _, m := range build.Deps {
		if selected := cmp.Or(m.Replace, m).Version; m.Path == libcModule && selected != testedLibc {
			log.Warn().Msgf("this build has %[1]s %[2]s, but the SQLite store was tested only with %[3]s: run go get %[1]s@%[3]s",
				libcModule, selected, testedLibc)
		}
	}
}
