package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/wire"
)

const progressInterval = 2 * time.Second

// printLines prints rooms as JSON lines.
func (d *dataCommand) printLines(rooms []api.Exported) error {
	var lines bytes.Buffer
	bases := newBaseWriter(d.std.Out)
	for e, i := json.NewEncoder(&lines), 0; i < len(rooms); i++ {
		if err := e.Encode(bases.file(rooms[i])); err != nil {
			return err
		}
	}
	_, err := terminalJSON{d.std.Out}.Write(lines.Bytes())
	return err
}

// printFound prints the results of a search.
func (d *dataCommand) printFound(rooms []api.Exported) error {
	if d.json {
		return d.printLines(rooms)
	}
	for _, r := range rooms {
		if _, err := fmt.Fprintln(d.std.Out, strings.TrimSpace(r.Room+"  "+display.Printable(r.Found))); err != nil {
			return err
		}
	}
	return nil
}

func (d *dataCommand) find(ctx context.Context, operands []string) error {
	o := api.ScanOrder{Kind: operands[0], Where: strings.Join(operands[1:], " ")}
	if err := wire.CheckKind(o.Kind); err != nil {
		return err
	}
	return d.reader().Scan(ctx, o, d.printFound)
}

func (d *dataCommand) export(ctx context.Context, operands []string) error {
	kind, room, err := restore.Select(operands[0], d.where)
	switch {
	case err != nil:
		return err
	case room == "" && d.from != "":
		return errors.New("--from requires KIND/ROOM")
	case room == "":
		return d.reader().Scan(ctx, api.ScanOrder{Kind: kind, Where: d.where, Field: d.field, States: true}, d.printLines)
	}
	from, err := d.openSource(ctx, kind)
	if err != nil {
		return err
	}
	defer from.Close()
	state, err := from.State(ctx, room, d.field)
	if err != nil {
		return err
	}
	d.reader().NoteLost(state)
	return PrintJSON(d.std.Out, newBaseWriter(d.std.Out).file(state))
}
