package cli

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// noteEnv prints a notice on standard error if a dangerous flag takes effect because of its environment variable. Every
// flag has a variable, and a forgotten export must not silently skip a prompt or a safety check.
func noteEnv(f *flags.Set, flag string, takesEffect bool, effect string) {
	if takesEffect && f.FromEnv(flag) {
		fmt.Fprintf(f.Err, "limpet: notice: %s is set and acts as --%s: %s\n", flags.EnvName(flag), flag, effect)
	}
}
