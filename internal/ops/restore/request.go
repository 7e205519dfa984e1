package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// ActionUndo is the Request.Action that takes back only the values that a command has set.
const ActionUndo = "undo"

// The values of Request.Only.
const OnlyGone, OnlyLosses = "gone", "losses"

// Request says what to take back. Its fields are the operand and the flags of limpet data restore and undo, by whose
// names its errors call them.
type Request struct {
	Action    string `json:"action"` // api.ActionRestore or ActionUndo
	Target    string `json:"target"` // KIND or KIND/ROOM, or for an undo the ID of a change
	Where     string `json:"where,omitempty"`
	Field     string `json:"field,omitempty"`
	Before    string `json:"before,omitempty"` // the ID of a change; for an undo, by default the target's latest
	Only      string `json:"only,omitempty"`
	KeepGains bool   `json:"keep_gains,omitempty"`
	Force     bool   `json:"force,omitempty"`

	// From names a source in place of Before, and Open opens it.
	From string                                                 `json:"-"`
	Open func(ctx context.Context, kind string) (Source, error) `json:"-"`
}

// NewPlan finds out what a request would change.
func NewPlan(ctx context.Context, d Reader, q Request) (*Plan, error) { return newPlan(ctx, d, q, nil) }

// newPlan plans the next rooms of a cursor, or all if that is nil.
func newPlan(ctx context.Context, d Reader, q Request, at *Cursor) (*Plan, error) {
	path, err := document.ParsePath(q.Field)
	if err != nil {
		return nil, err
	}
	r := &restoration{Plan: EmptyPlan(d, q), path: path, cursor: at}
	switch q.Action {
	case api.ActionRestore:
		err = r.restore(ctx)
	case ActionUndo:
		err = r.undo(ctx)
	default:
		err = fmt.Errorf("action %.40q: want %s or %s", q.Action, api.ActionRestore, ActionUndo)
	}
	if err != nil {
		return nil, err
	}
	r.change.Rooms = cmp.Or(r.kind, r.target.Rooms)
	return r.Plan, nil
}

// checkRestore rejects options that do not go together.
func (q Request) checkRestore() error {
	switch {
	case (q.From == "") == (q.Before == ""):
		return errors.New("restore requires --from SOURCE, or --before with an ID from limpet data changes")
	case q.KeepGains && (q.Before == "" || q.Field == ""):
		return errors.New("--keep-gains requires --before, and a --field whose numbers are amounts")
	case !slices.Contains([]string{"", OnlyGone, OnlyLosses}, q.Only):
		return fmt.Errorf("--only %.40q: want %s or %s", q.Only, OnlyGone, OnlyLosses)
	case q.Only == OnlyGone && q.Field+q.Where != "":
		return errors.New("--only gone brings back whole rooms: omit --field and --where")
	case q.Only == OnlyLosses && q.Before == "":
		return errors.New("--only losses requires --before")
	case strings.HasPrefix(q.From, q.Target+"/") && strings.Contains(q.From, "~"):
		return errors.New("an archived room can replace only one room: name it")
	}
	return nil
}

// Select parses KIND or KIND/ROOM. room is empty for a kind.
func Select(operand, where string) (kind, room string, err error) {
	if !strings.Contains(operand, "/") {
		return operand, "", wire.CheckKind(operand)
	}
	operand = UserRoom(operand)
	id, err := wire.ParseRoom(operand)
	if err == nil && where != "" {
		err = errors.New("--where selects rooms of a kind, but a room is named")
	}
	return id.Kind(), operand, err
}

// UserRoom converts KIND/USER to the user's room, if USER cannot be a room's name.
func UserRoom(operand string) string {
	if kind, name, _ := strings.Cut(operand, "/"); name != "" && wire.CheckName(name) != nil {
		return kind + "/" + userroom.Name(name)
	}
	return operand
}
