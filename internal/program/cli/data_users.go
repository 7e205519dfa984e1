package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

func (d *dataCommand) exportUser(ctx context.Context, operands []string) error {
	data, err := admin.ExportUser.Call(ctx, &d.Client, api.UserOrder{User: operands[0]})
	if err != nil {
		return err
	}
	switch {
	case data.Deleted: // the empty export is the proof
		d.notef("%q has no data, and a deletion of that ID is on record", data.User)
	case data.Unknown, len(data.Rooms)+len(data.Global)+len(data.History) == 0:
		d.notef("no data of %q was found%s", data.User, userHint(data.User))
	}
	return PrintJSON(d.std.Out, data)
}

// userHint helps those who have passed the room that limpet data find prints.
func userHint(user string) string {
	if id, err := wire.ParseRoom(user); err == nil {
		return fmt.Sprintf("; the user of that room is probably %s", id.Name())
	} else if strings.HasPrefix(user, "user~") {
		return "; that is the name of a user's rooms, which is a hash of the user's ID"
	}
	return "; USER is the exact ID, not a display name, for which limpet player NAME finds the ID"
}

func (d *dataCommand) mentions(ctx context.Context, operands []string) error {
	if operands[0] == "" {
		return errors.New("no user")
	}
	return d.reader().Scan(ctx, api.ScanOrder{Mentions: operands[0]}, d.printFound)
}

// seatsOf returns the stored rooms of which a user is a member, except for the known ones.
func (d *dataCommand) seatsOf(ctx context.Context, user string, known []string) (seats []string) {
	for order := (api.ScanOrder{SeatsOf: user}); ; {
		page, err := admin.ScanStates.Call(ctx, &d.Client, order)
		if err != nil {
			d.notef("failed to look for the user's seats: %v", err)
		}
		for _, r := range page.Rooms {
			if !slices.Contains(known, r.Room) && !slices.Contains(seats, r.Room) {
				seats = append(seats, r.Room)
			}
		}
		if order.After = page.Next; order.After == "" {
			return seats
		}
	}
}

func (d *dataCommand) deleteUser(ctx context.Context, operands []string) (err error) {
	user := operands[0]
	// A user with a broken room cannot be exported, but the deletion can wait for that room.
	found, err := admin.ExportUser.Call(ctx, &d.Client, api.UserOrder{User: user})
	has := slices.AppendSeq(slices.Sorted(maps.Keys(found.Rooms)), maps.Keys(found.Global))
	played := slices.ContainsFunc(found.History, func(e api.Event) bool { return e.What != history.Order })
	seemsUnknown := len(has) == 0 && !played && !d.force
	if err == nil && !d.noScan && (d.dryRun || seemsUnknown) {
		has = append(has, d.seatsOf(ctx, user, has)...)
	}
	switch {
	case err != nil && d.dryRun:
		return err
	case err != nil:
		d.notef("failed to list the user's data: %v", err)
	case seemsUnknown && len(has) == 0:
		return fmt.Errorf("no data of %q was found%s; --force deletes anyway", user, userHint(user))
	case d.dryRun:
		return d.say(d.std.Out, map[string][]string{"rooms": append([]string{}, has...)}, func() error {
			_, err := fmt.Fprintf(d.std.Out, "would delete %s, and data in: %s\n", counted(len(found.History), "event"), cmp.Or(strings.Join(has, ", "), "no room"))
			return err
		})
	}
	if err := d.confirm(ctx, fmt.Sprintf("Permanently delete the data of %q?", user)); err != nil {
		return err
	}
	var result struct {
		api.UserDeletion
		Mentions []string `json:"mentions"` // null unless the store was scanned
	}
	if result.UserDeletion, err = admin.DeleteUser.Call(ctx, &d.Client, api.UserOrder{User: user}); err != nil {
		return err
	}
	if !result.Done {
		err = fmt.Errorf("the deletion is recorded, and hosts will finish it; it waits for %s", result.Waiting)
	} else if !d.noScan {
		result.Mentions = []string{}
		err = d.reader().Scan(ctx, api.ScanOrder{Mentions: user}, func(rooms []api.Exported) error {
			for _, r := range rooms {
				result.Mentions = append(result.Mentions, r.Room)
			}
			return nil
		})
		if err != nil {
			err = fmt.Errorf("the user is deleted, but the search for mentions has failed: %w", err)
		}
	}
	return errors.Join(d.say(d.std.Out, result, func() error {
		var text strings.Builder
		if result.Unknown {
			fmt.Fprintf(&text, "no data of %q was found\n", user)
		}
		for _, room := range result.Erased {
			text.WriteString("erased " + room + "\n")
		}
		for _, room := range result.Unseated {
			text.WriteString("freed a seat in " + room + "\n")
		}
		text.WriteString("told " + counted(len(result.Told), "global room") + "\n")
		for _, room := range result.Mentions {
			text.WriteString("still mentioned in " + room + "\n")
		}
		_, err := fmt.Fprint(d.std.Out, text.String())
		return err
	}), err)
}
