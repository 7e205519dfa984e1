package access

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// MaxDuration is the maximum duration of a ban.
const MaxDuration = 10 * 365 * 24 * time.Hour

// SetBan bans a user, unless she has a ban that lasts longer. It returns the ban that applies, once that is durable.
func (k *Keeper) SetBan(ctx context.Context, b Ban, length time.Duration) (Ban, Update, error) {
	switch {
	case b.User == "":
		return b, Update{}, wire.Refuse(wire.CodeBadRequest, "no user: anonymous players have no name and cannot be banned")
	case length < time.Second || length > MaxDuration:
		return b, Update{}, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("a ban for %s: want 1 s to 10 years", length))
	}
	if err := checkText("user", b.User, wire.MaxUserLen); err != nil {
		return b, Update{}, err
	}
	if err := checkText("reason", b.Reason, MaxReason); err != nil {
		return b, Update{}, err
	}
	b.Since = k.Now().UTC().Truncate(time.Second)
	b.Until = b.Since.Add(length)
	applies := b
	n, err := k.change(ctx, func(r *Rules) (rows, error) {
		applies = b
		if had := r.banLocked(b.User, k.Now()); had != nil && had.Until.After(b.Until) {
			applies = *had
		}
		return setRow(r.bans[b.User].row, rule{Ban: &applies})
	})
	return applies, n, err
}

// StoredBan is like Rules.Ban, but asks the store, so that it also finds a ban that has not reached this host.
func (k *Keeper) StoredBan(ctx context.Context, user string) (b *Ban, err error) {
	_, err = k.change(ctx, func(r *Rules) (rows, error) {
		b = r.banLocked(user, k.Now())
		return nil, nil
	})
	return b, err
}

// Lift lifts a user's ban. It returns once the change is durable.
func (k *Keeper) Lift(ctx context.Context, user string) (Update, error) {
	return k.change(ctx, func(r *Rules) (rows, error) {
		if r.banLocked(user, k.Now()) == nil {
			return nil, reason.RefuseFor(reason.NotBanned, strconv.Quote(user))
		}
		return rows{r.bans[user].row: nil}, nil
	})
}

// Close starts maintenance of m.Kind, or of all kinds if that is empty, or updates its message and expected duration.
// It returns once the change is durable.
func (k *Keeper) Close(ctx context.Context, m Maintenance, length time.Duration) (Update, error) {
	if m.Kind != "" {
		if err := wire.CheckKind(m.Kind); err != nil {
			return Update{}, wire.Refuse(wire.CodeBadRequest, err.Error())
		}
	}
	if err := checkText("message", m.Message, MaxMessage); err != nil {
		return Update{}, err
	}
	if length < 0 || length > MaxDuration {
		return Update{}, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("maintenance for %s: want at most 10 years", length))
	}
	now := k.Now().UTC().Truncate(time.Second)
	m.Since = now
	if length > 0 {
		m.Until = now.Add(length)
	}
	return k.change(ctx, func(r *Rules) (rows, error) {
		had, ok := r.maintenance[m.Kind]
		if ok {
			m.Since = had.what.Since
		}
		return setRow(had.row, rule{Maintenance: &m})
	})
}

// Open ends maintenance of a kind, or all maintenance if kind is empty. It returns once the change is durable.
func (k *Keeper) Open(ctx context.Context, kind string) (Update, error) {
	return k.change(ctx, func(r *Rules) (rows, error) {
		some := rows{}
		for of, m := range r.maintenance {
			if kind == "" || of == kind {
				some[m.row] = nil
			}
		}
		if len(some) == 0 && kind != "" {
			return nil, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("kind %s has no maintenance of its own", kind))
		}
		return some, nil
	})
}
