package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/sys/display"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

func runRepairStore(ctx context.Context, args []string, std Streams) int {
	var data storeDir
	f := flags.New("limpet repair-store", "Checks the SQLite store. If it is damaged, replaces it with a sound one that has all "+
		"readable rooms, names the others, and keeps the old file. Stop the hosts first.")
	data.register(f)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	dir, err := data.find(std.program, false)
	if err != nil {
		return f.Bad(err)
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // to remove the partial file
	defer stop()
	damage, kept, err := sqlitestore.Repair(ctx, dir)
	switch {
	case err != nil:
	case damage == nil:
		_, err = fmt.Fprintf(std.Out, "the store in %s is sound, and is unchanged\n", dir)
	default:
		next := "Nothing was lost."
		if printDamage(std.Out, damage) > 0 {
			next = std.program.reword("Start the hosts. Then run limpet data restore KIND/NAME --from FILE, with a backup from before " +
				"the damage: later ones lack the same data.")
		}
		_, err = fmt.Fprintf(std.Out, "repaired the store in %s; the damaged file is kept as %s\n%s\n", dir, kept, next)
	}
	return std.Status("repair-store", err)
}

// printDamage prints a line for everything that damage has cost, and returns their number.
func printDamage(out io.Writer, d *sqlitestore.DamageError) (lines int) {
	line := func(what, name string) {
		_, _ = fmt.Fprintf(out, "%-10s  %s\n", what, display.Printable(name))
		lines++
	}
	for _, room := range d.Lost {
		line("lost", string(room))
	}
	for _, room := range d.Rewound {
		line("rewound", string(room))
	}
	for _, table := range d.Tables {
		line("incomplete", "table "+table)
	}
	return lines
}
