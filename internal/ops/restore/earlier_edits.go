package restore

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// storedEdit is the edit that has followed a copy.
type storedEdit struct {
	before, after any
	asOf          time.Time
}

func (d Reader) readEdit(ctx context.Context, room, key string) (storedEdit, error) {
	kept, err := d.Cluster.Export(ctx, api.ExportOrder{Room: room, Copy: key, WithEdit: true})
	if err != nil {
		return storedEdit{}, err
	}
	var made document.Edit
	if err := json.Unmarshal(kept.Edit, &made); err != nil {
		return storedEdit{}, fmt.Errorf("the edit cannot be read, so use limpet data restore --before: %w", err)
	}
	before, after, err := made.Parse()
	return storedEdit{before, after, kept.AsOf()}, err
}

// lastEdit returns the key of the copy from a room's latest edit, or "".
func lastEdit(room api.RoomCopies) string {
	for _, c := range slices.Backward(room.Copies) {
		if c.Cause == api.CauseEdit && c.Change != "" { // lists of several rooms omit those of 0.10.0
			return c.Key
		}
	}
	return ""
}

// fieldOf returns the field of a repair. One that cannot be read stands for the whole state.
func fieldOf(r api.Restored) document.Path {
	field, _ := document.ParsePath(r.Field)
	return field
}

func isUnsure(r api.Restored) bool { return r.Unsure }

func onlySure(repairs []api.Restored) []api.Restored {
	return slices.DeleteFunc(slices.Clone(repairs), isUnsure)
}
