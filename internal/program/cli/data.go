package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/internal/ops/restore"
)

const dataAbout = `Finds, exports, repairs and deletes the data of rooms and users, live or stored.
Changes are shown and confirmed first. Reading needs the drain role, changing the destroy role.`

// dataCommand is one run of limpet data.
type dataCommand struct {
	opsFlags
	std  Streams
	name string // of the subcommand

	where, field, from, before, only string
	yes, dryRun, force, noScan       bool
	keepGains                        bool
	backupTo, backupKey              string

	noting sync.Mutex // held while a note is printed
}

// dataSubcommand describes what a subcommand takes.
type dataSubcommand struct {
	least, most int
	flags       string
	run         func(*dataCommand, context.Context, []string) error
}

var dataSubcommands = map[string]dataSubcommand{
	"find":        {2, query.MaxText, "", (*dataCommand).find},
	"export":      {1, 1, "where field from", (*dataCommand).export},
	"set":         {3, 3, "yes dry-run force", (*dataCommand).set},
	"import":      {1, 2, "field yes dry-run force", (*dataCommand).importFile},
	"changes":     {0, 1, "", (*dataCommand).changes},
	"restore":     {1, 1, "where field from before only keep-gains yes dry-run force", (*dataCommand).takeBack},
	"undo":        {1, 1, "where field yes dry-run force", (*dataCommand).takeBack},
	"export-user": {1, 1, "", (*dataCommand).exportUser},
	"delete-user": {1, 1, "yes dry-run force no-scan", (*dataCommand).deleteUser},
	"mentions":    {1, 1, "", (*dataCommand).mentions},
}

func runData(ctx context.Context, args []string, std Streams) int {
	d := dataCommand{std: std}
	f := newWithSubcommands("data", dataAbout, 1, query.MaxText, args)
	d.register(f)
	f.String(&d.where, "where", "", "CONDITIONS", "only these rooms of a kind, as for find", func(s string) error {
		_, err := query.ParseFilter(s)
		return err
	}, warnOfSecond(std, "where", &d.where, `join the conditions with "and"`))
	f.String(&d.field, "field", "", "FIELD", "only this part of the state, such as Items.sword", func(s string) error {
		_, err := document.ParsePath(s)
		return err
	}, warnOfSecond(std, "field", &d.field, "run one command for each field"))
	f.String(&d.from, "from", "", "SOURCE", "a time, such as 1d or 2030-01-02T15:04; the directory of a backup; an export; or an archived room")
	f.String(&d.backupTo, "backup-to", "", "URL", "with --from TIME in a cluster: the bucket of its backups, as the hosts have it")
	f.String(&d.backupKey, "backup-key", "", "FILE", "the key of that bucket, or a file with it")
	f.String(&d.before, "before", "", "ID", "with restore: take back what this deploy or command has changed")
	f.String(&d.only, "only", "", "WHAT", "restore only rooms that are gone, or with --before only losses: numbers that fell, and what was removed",
		func(s string) error {
			if s != restore.OnlyGone && s != restore.OnlyLosses {
				return fmt.Errorf("%q: want %s or %s", s, restore.OnlyGone, restore.OnlyLosses)
			}
			return nil
		})
	f.Bool(&d.keepGains, "keep-gains", "with --before: the field's numbers are amounts, so keep what was earned and spent after that deploy")
	f.Bool(&d.dryRun, "dry-run", "only show the changes")
	f.Bool(&d.yes, "yes", "skip the confirmation prompt")
	f.Bool(&d.force, "force", "overwrite values that have changed since they were read, or delete a user who has no data")
	f.Bool(&d.noScan, "no-scan", "with delete-user: do not search the store for mentions")
	if status, ok := d.parse(f, args, std); !ok {
		return status
	}
	name, operands := f.Args()[0], f.Args()[1:]
	if err := subcommandsOf["data"].check(name); err != nil {
		return f.Bad(err)
	}
	sub := dataSubcommands[name]
	d.name = name
	if len(operands) < sub.least || len(operands) > sub.most {
		i := slices.IndexFunc(subcommandsOf["data"], func(c subcommand) bool { return c.name == name })
		return f.Bad(fmt.Errorf("want %s", subcommandsOf["data"][i].usage()))
	}
	for flag, set := range map[string]bool{"where": d.where != "", "field": d.field != "", "from": d.from != "", "dry-run": d.dryRun,
		"force": d.force, "no-scan": d.noScan, "before": d.before != "", "only": d.only != "", "keep-gains": d.keepGains} {
		if set && !slices.Contains(strings.Fields(sub.flags), flag) {
			return f.Bad(fmt.Errorf("--%s does not apply to %s", flag, name))
		}
	}
	noteEnv(f, "yes", d.yes && strings.Contains(sub.flags, "yes"), "the confirmation prompt is skipped")
	noteEnv(f, "force", d.force, "a check is skipped")
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // to report the progress, and remove temporary files
	defer stop()
	return std.Status("data", sub.run(&d, ctx, operands))
}

// warnOfSecond returns a check that warns of a second value of a flag, which replaces the first instead of adding to it.
// Scripts may rely on that.
func warnOfSecond(std Streams, flag string, value *string, remedy string) func(string) error {
	return func(s string) error {
		if *value != "" && *value != s {
			fmt.Fprintf(std.Err, "warning: --%s is given twice, so %q is ignored: %s\n", flag, *value, remedy)
		}
		return nil
	}
}

// confirm asks a question, unless --yes is set.
func (d *dataCommand) confirm(ctx context.Context, question string) error {
	if d.yes {
		return nil
	}
	return confirm(ctx, d.std, question)
}

// confirm returns an error unless the operator answers yes.
func confirm(ctx context.Context, std Streams, question string) error {
	_, _ = fmt.Fprintf(std.Err, "%s [y/N] ", question)
	answer := make(chan string, 1)
	go func() { // ends with the process if the prompt is interrupted
		line, _ := bufio.NewReader(std.In).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case a := <-answer:
		if a == "y" || a == "yes" {
			return nil
		}
	case <-ctx.Done():
	}
	return errors.New("nothing was changed; use --yes to skip the prompt")
}

// notef prints a line on standard error, which leaves standard output to the data.
func (d *dataCommand) notef(format string, args ...any) {
	d.noting.Lock()
	defer d.noting.Unlock()
	_, _ = fmt.Fprintln(d.std.Err, display.Printable(fmt.Sprintf(format, args...)))
}
