package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// AcceptFlag adds --accept to a command that deploys a build. Pass the command's error through [AdviseAccept].
func AcceptFlag(f *flags.Set, a *judge.Accepted) {
	f.List((*[]string)(a), "accept", "FINDING", "an intended finding, as a halt names it, such as retired:KIND; all other "+
		"checks still apply", judge.CheckName)
}

var (
	plainWord = regexp.MustCompile(`^[\w./:,=+-]+$`)
	secretURL = regexp.MustCompile(`://.*[@?]|^--?(alert|heartbeat)-url`)
)

// AdviseAccept adds to an error the command that accepts its findings, if it has any. command has the words of the one that failed.
// It never advises to accept that the players' clients stop working.
func AdviseAccept(err error, command ...string) error {
	names := strings.Join(slices.DeleteFunc(judge.Names(err), judge.RejectsClients), ",")
	if names == "" {
		return err
	}
	if slices.ContainsFunc(command, secretURL.MatchString) { // the output may go to a log
		return fmt.Errorf("%w\nif that is intended, repeat the command with --accept %s", err, names)
	}
	end := len(command)
	if i := slices.Index(command, "--"); i >= 0 {
		end = i
	}
	words := slices.Concat(command[:end], []string{"--accept", names}, command[end:])
	for i, w := range words {
		if !plainWord.MatchString(w) {
			words[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return fmt.Errorf("%w\nif that is intended, run: %s", err, strings.Join(words, " "))
}
