package hosted

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot"
)

// The rows of [offsite.StateTable], beside [offsite.IdentityRow]. They are a stored format, and are not sealed.
const (
	leaderRow   = "leader"   // a report
	standingRow = "standing" // the [remote.Standing] of the cluster
)

// Order is a request of an operator. It is the name of a row, which the leader removes once it has begun to carry it out.
type Order string

// The orders.
const (
	TakeOver Order = "take-over" // write the next backup, whoever wrote the last
	Check    Order = "check"     // check the newest backup now
)

// report is what the leader tells the other hosts.
type report struct {
	Leader directory.NodeID  `json:"leader"` // "" once it has resigned
	Status api.RemoteBackups `json:"status"`
	// Due is since when the cluster owes a backup, unless it has made a later one. A new leader keeps it, so that backups
	// are overdue even if no leader lasts long.
	Due time.Time `json:"due"`
	// WaitingSince is when the cluster began to watch the bucket, under whichever leader. It is zero if it does not.
	WaitingSince time.Time `json:"waiting_since,omitzero"`
}

// state is one revision of the table.
type state struct {
	snapshot.Table
	report report
}

func readState(ctx context.Context, store snapshot.Tables) (s state, err error) {
	if s.Table, err = store.Table(ctx, offsite.StateTable, 0); err != nil {
		return s, err
	}
	if json.Unmarshal(s.Rows[leaderRow], &s.report) != nil { // there is none, or the next leader replaces it
		s.report = report{}
	}
	return s, nil
}

// write changes rows, unless the table has changed since s was read.
func (s state) write(ctx context.Context, store snapshot.Tables, rows map[string][]byte) error {
	return offsite.ChangeState(ctx, store, s.Revision, rows)
}

// maxConflicts limits the attempts of a write. Only the leader's two goroutines and an operator compete for the table.
const maxConflicts = 5

// writeAsLeader writes the rows that change returns for the current state. It fails with [remote.ErrSuperseded] unless that
// state names self as the leader.
func writeAsLeader(ctx context.Context, store snapshot.Tables, self directory.NodeID, change func(state) (map[string][]byte, error)) (err error) {
	for range maxConflicts {
		var s state
		if s, err = readState(ctx, store); err != nil {
			return err
		}
		if s.report.Leader != self {
			return remote.ErrSuperseded
		}
		var rows map[string][]byte
		if rows, err = change(s); err != nil {
			return err
		}
		if err = s.write(ctx, store, rows); !errors.Is(err, snapshot.ErrTableChanged) {
			return err
		}
	}
	return err
}

// rowWith returns a change of one row.
func rowWith(name string, value any) (map[string][]byte, error) {
	text, err := json.Marshal(value)
	return map[string][]byte{name: text}, err
}

// ErrNoBackups means that no host has ever been elected to back a store up.
var ErrNoBackups = errors.New("no host makes backups of this Redis: start them with --backup-to")

// Send leaves an order for the leader.
func Send(ctx context.Context, store snapshot.Tables, order Order) (err error) {
	for range maxConflicts {
		var s state
		if s, err = readState(ctx, store); err != nil {
			return err
		}
		if s.Rows[leaderRow] == nil {
			return ErrNoBackups
		}
		if err = s.write(ctx, store, map[string][]byte{string(order): []byte("1")}); !errors.Is(err, snapshot.ErrTableChanged) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("tell the hosts: %w", err)
	}
	return nil
}

// Progress returns the leader's last report, and whether an order still waits for it.
func Progress(ctx context.Context, store snapshot.Tables, order Order) (status api.RemoteBackups, waits bool, err error) {
	s, err := readState(ctx, store)
	return s.report.Status, s.Rows[string(order)] != nil, err
}

// Continue gives a restored store the identity and the standing with which its hosts go on backing up. It ends the term of
// the leader, if there is one, so that the next one begins with them.
func Continue(ctx context.Context, store snapshot.Tables, identity []byte, standing remote.Standing) error {
	rows, err := rowWith(standingRow, standing)
	if err != nil {
		return err
	}
	rows[offsite.IdentityRow], rows[leaderRow] = identity, nil
	for range maxConflicts {
		var s state
		if s, err = readState(ctx, store); err == nil {
			err = s.write(ctx, store, rows)
		}
		if !errors.Is(err, snapshot.ErrTableChanged) {
			break
		}
	}
	return err
}

// Succeed gives a store the identity and the standing of the serve that has used dir, and has stopped. The hosts then go on
// where it has ended, without watching the bucket anew. It leaves a store alone whose hosts have made backups.
func Succeed(ctx context.Context, store snapshot.Tables, dir datadir.Dir) error {
	s, err := readState(ctx, store)
	if err != nil || s.Rows[leaderRow] != nil {
		return err
	}
	standing, err := remote.ReadStanding(dir.Path(datadir.Remote))
	if err != nil {
		return err
	}
	identity, err := os.ReadFile(dir.Path(datadir.ServerID))
	if err != nil {
		return err
	}
	return Continue(ctx, store, identity, standing)
}
