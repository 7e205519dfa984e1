package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
)

func runBackup(ctx context.Context, args []string, std Streams) int {
	f := flags.New("limpet backup", "Makes a backup now, while people play: the rooms, the secrets and, of a running serve, its "+
		"settings and its build. DIR is new, or has earlier backups of this command. It has its key in it, so a restore needs nothing else.")
	f.Operands("DIR", 0, 1)
	var data string
	f.String(&data, "data", "", "DIR", "the data directory of serve, or of hosts; found by itself on their machine")
	var checks, showsKey, makesKey, takesOver bool
	f.Bool(&checks, "check", "in place of DIR: prove that the server's newest backup can be restored, as it does daily")
	f.Bool(&showsKey, "print-key", "in place of DIR: print the key of the backups in --backup-to, which a restore on another machine needs")
	f.Bool(&makesKey, "new-key", "in place of DIR: print a new key, for --backup-key")
	f.Bool(&takesOver, "take-over", "in place of DIR: take the backups, the alerts and the heartbeat over from another server")
	var cluster clusterBackups
	cluster.register(f)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	exports := len(f.Args()) > 0
	if len(slices.DeleteFunc([]bool{exports, checks, showsKey, makesKey, takesOver}, func(given bool) bool { return !given })) != 1 {
		return f.Bad(errors.New("want one of DIR, --check, --print-key, --new-key and --take-over"))
	}
	if makesKey {
		return std.Status("backup", printNewKey(std))
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // to remove the temporary files
	defer stop()
	found, err := findServer(std.program, data)
	isServe := err == nil && !found.State.Joined
	isOfServe := isServe && f.FromEnv("redis") // it has the same variable
	asksHosts := cluster.redis != "" && !isOfServe
	switch {
	case exports && backup.HasStore(data) && data != "":
		return exportStatus(std, export(ctx, f.Args()[0], offsite.ExportConfig{Store: data}, std))
	case exports && asksHosts && !found.State.Redis: // the directory is not that cluster's
		return exportStatus(std, exportRedis(ctx, f.Args()[0], offsite.ExportConfig{}, cluster, std))
	case checks && asksHosts:
		return std.Status("backup", cluster.check(ctx, std.Out))
	case takesOver && asksHosts:
		return std.Status("backup", cluster.takeOver(ctx, std.Out))
	case err != nil:
		return std.Status("backup", err)
	case exports:
		return exportStatus(std, exportServer(ctx, f.Args()[0], found, cluster, std))
	case takesOver && !isServe:
		return f.Bad(errors.New("the hosts of a cluster make these backups: set --redis"))
	case takesOver:
		return std.Status("backup", takeOver(found.Dir, std))
	case checks:
		return std.Status("backup", checkBackup(ctx, found, std.Out))
	}
	return std.Status("backup", printKey(ctx, found.Dir, std))
}

// findServer returns the data directory that serve, or the nodes of a cluster, use or have used.
func findServer(p *Program, data string) (datadir.Found, error) {
	local, err := p.local(data)
	switch {
	case err != nil:
		return datadir.Found{}, err
	case local.Dir != "":
		return datadir.Find("", string(local.Dir))
	case data != "":
		return datadir.Found{}, fmt.Errorf("%s is not a data directory", data)
	}
	return datadir.Found{}, errors.New("found no server on this machine: run this as its user, or set --data, or --redis for a cluster")
}

// takeOver implements backup --take-over.
func takeOver(dir datadir.Dir, std Streams) error {
	b, err := offsite.TakeOver(dir)
	if err == nil {
		_, err = fmt.Fprintf(std.Out, "this server takes %s over with its next backup, unless that has backups with another key\n"+
			"Users whom only the other server has deleted stay here; the log will name them.\n", b)
	}
	return err
}
