package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/limpet-games/limpet/internal/backup"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// storeDir is the --data flag of the commands that open the SQLite store themselves.
type storeDir string

func (d *storeDir) register(f *flags.Set) {
	f.String((*string)(d), "data", "", "DIR", "the hosts' data directory")
}

// find returns the directory of the store: the given one, or that of the local cluster. Unless create is set, the
// store must exist.
func (d storeDir) find(p *Program, create bool) (string, error) {
	dir := string(d)
	if dir == "" || !isStore(dir) {
		local, err := p.local(dir)
		if err != nil {
			return "", err
		}
		if local.Store != "" {
			dir = local.Store
		}
	}
	if dir == "" {
		return "", errors.New("specify the hosts' data directory with --data DIR")
	}
	switch err := statStore(dir); {
	case !errors.Is(err, os.ErrNotExist):
		return dir, err
	case !create && isStore(filepath.Join(dir, datadir.Store)):
		return "", fmt.Errorf("%s names no SQLite store that is in use: for the earlier one in it, use --data %s", dir, filepath.Join(dir, datadir.Store))
	case !create:
		return "", fmt.Errorf("no store in %s: it has no file %s", dir, sqlitestore.FileName)
	}
	return dir, nil
}

func runRestore(ctx context.Context, args []string, std Streams) int {
	var data storeDir
	f := flags.New("limpet restore", "Replaces the SQLite store with a backup, and keeps the old file. Stop the hosts first.")
	f.Operands("FILE", 1, 1)
	data.register(f)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	dir, err := data.find(std.program, true)
	if err != nil {
		return f.Bad(err)
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	kept, notes, err := backup.RestoreStore(ctx, f.Args()[0], dir)
	if err != nil {
		return std.Status("restore", err)
	}
	fmt.Fprintf(std.Out, "restored %s to %s\n", f.Args()[0], dir)
	if kept != "" {
		fmt.Fprintf(std.Out, "the previous store is kept as %s\n", kept)
	}
	for _, note := range notes {
		fmt.Fprintln(std.Out, note)
	}
	return 0
}
