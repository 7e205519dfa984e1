package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// AcceptFlag adds --accept to a command that deploys a build. Pass the command's error through [AdviseAccept].
func AcceptFlag(f *flags.Set, a *judge.Accepted) {
	f.List((*[]string)(a), "accept", "FINDING", "an intended finding, as a halt names it, such as retired:KIND; all other "+
		"checks still apply", judge.CheckName)
}

var secretURL = regexp.MustCompile(`://.*[@?]|^--?(alert|heartbeat)-url|AGE-SECRET-KEY-`)

// AdviseAccept adds to an error the command that accepts all its findings, if it has any. command has the words of the one that failed.
func AdviseAccept(err error, command ...string) error {
	findings := judge.Names(err)
	if len(findings) == 0 {
		return err
	}
	names, condition := strings.Join(findings, ","), "if that is intended"
	if slices.ContainsFunc(findings, judge.RejectsClients) {
		condition += ", and open pages may fail until they update"
	}
	if slices.ContainsFunc(command, secretURL.MatchString) { // the output may go to a log
		return fmt.Errorf("%w\n%s, repeat the command with --accept %s", err, condition, names)
	}
	end := len(command)
	if i := slices.Index(command, "--"); i >= 0 {
		end = i
	}
	words := slices.Concat(command[:end], []string{"--accept", names}, command[end:])
	return fmt.Errorf("%w\n%s, run: %s", err, condition, display.Command(words...))
}
