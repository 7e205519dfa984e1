//go:build linux

package world

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"reflect"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// firstShells is what the template gives a new player.
const firstShells = 5

// Items is an inventory.
type Items struct{ Shells, Pearls int64 }

func (i *Items) add(more Items) { i.Shells, i.Pearls = i.Shells+more.Shells, i.Pearls+more.Pearls }

// Profile is a part of a profile's state.
type Profile struct {
	Card   struct{ User string }
	Items  Items
	Offers map[string]struct{ Give, Want Items } // from other players
}

// Books accounts for all items. Unless messages are in flight, Held equals Issued.
type Books struct {
	Issued   Items              // by zones, and to new players
	Held     Items              // in inventories and open offers
	Profiles map[string]Profile // by user
}

// Count reads the stored rooms of a running server. game is any of its executables.
func Count(ctx context.Context, game string, s *cluster.Server) (Books, error) {
	b := Books{Profiles: map[string]Profile{}}
	for _, zone := range []string{"harbor", "reef"} {
		if err := export(ctx, game, s, zone, func(z struct{ Found Items }) { b.Issued.add(z.Found) }); err != nil {
			return b, err
		}
	}
	err := export(ctx, game, s, "profile", func(p Profile) {
		if p.Card.User != "" { // its player has joined
			b.Profiles[p.Card.User] = p
			b.Issued.Shells += firstShells
		}
		b.Held.add(p.Items)
		for _, o := range p.Offers {
			b.Held.add(o.Give)
		}
	})
	return b, err
}

func export[State any](ctx context.Context, game string, s *cluster.Server, kind string, visit func(State)) error {
	var complaints bytes.Buffer
	target := "--data=" + string(s.Data)
	if s.Data == "" { // a cluster
		target = "--ops=" + s.OpsURL
	}
	cmd := exec.CommandContext(ctx, game, "data", "export", kind, target)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("export %s: %w\n%s", kind, err, &complaints)
	}
	for line := range bytes.Lines(out) {
		var room struct{ State State }
		if err := json.Unmarshal(line, &room); err != nil {
			return fmt.Errorf("export %s: %w", kind, err)
		}
		visit(room.State)
	}
	return nil
}

// settleWithin limits the wait for messages in flight. After a crash, only a reminder may start their senders.
const settleWithin = 90 * time.Second

// Audit waits until the books have stopped changing, and balance. Nobody may play meanwhile.
func Audit(ctx context.Context, game string, s *cluster.Server) (Books, error) {
	var previous Books
	for late := time.Now().Add(settleWithin); ; {
		b, err := Count(ctx, game, s)
		switch {
		case err != nil:
		case b.Held != b.Issued:
			err = fmt.Errorf("players hold %+v, but the game has issued %+v", b.Held, b.Issued)
		case !reflect.DeepEqual(b, previous):
			err = fmt.Errorf("the books keep changing: %+v", b)
		}
		if err == nil || time.Now().After(late) || cluster.Sleep(ctx, 2*time.Second) != nil {
			return b, err
		}
		previous = b
	}
}
