//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Traders log in, swap one shell for another, and log out, so each must always own the same number. That number differs
// from the 5 shells of a new profile. Only the first returning ones play during a deploy.
const traders, returning = 16, 10

type trader struct {
	guest, user string
	shells      uint32
}

// profile is a part of the template's Profile.
type profile struct {
	Items  struct{ Shells, Pearls uint32 }
	Offers map[string]struct{}
}

// visit logs a trader in, accepts its offers, sends a request unless that is empty, and returns its shells.
func (s *server) visit(ctx context.Context, t *trader, request string) (shells uint32, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{URLs: []string{s.gateway}, Guest: t.guest})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	room, err := c.Find(ctx, "profile", wire.Filter{}, nil)
	if err != nil {
		return 0, err
	}
	t.guest, t.user = c.Guest(), c.User()
	var p profile
	err = room.Await(ctx, &p, func() bool { return true })
	for id := range p.Offers {
		_, _ = room.Request(ctx, fmt.Appendf(nil, `{"type":"Decide","offer":%q,"accept":true}`, id)) // it may have expired
	}
	if err == nil && request != "" {
		_, err = room.Request(ctx, []byte(request))
	}
	return p.Items.Shells, errors.Join(err, room.Leave(ctx))
}

func propose(to trader, give, want int) string {
	return fmt.Sprintf(`{"type":"Propose","to":%q,"give":{"shells":%d},"want":{"shells":%d}}`, to.user, give, want)
}

// enroll creates the traders' profiles.
func (s *server) enroll(ctx context.Context) error {
	for i := 0; i < traders; i += 2 {
		rich, poor := &s.traders[i], &s.traders[i+1]
		*rich, *poor = trader{guest: client.NewGuest, shells: 7}, trader{guest: client.NewGuest, shells: 3}
		if _, err := s.visit(ctx, rich, ""); err != nil {
			return err
		}
		if _, err := s.visit(ctx, poor, propose(*rich, 2, 0)); err != nil {
			return err
		}
	}
	return s.checkTraders(ctx)
}

// trade lets a trader visit each second, until stop is closed. A bad build may make that fail.
func (s *server) trade(ctx context.Context, stop <-chan struct{}) {
	for retry.Sleep(ctx, time.Second) {
		select {
		case <-stop:
			return
		default:
			pair := rand.Perm(returning)
			_, _ = s.visit(ctx, &s.traders[pair[0]], propose(s.traders[pair[1]], 1, 1))
		}
	}
}

// checkTraders waits until all trades have settled, and every trader has its shells.
func (s *server) checkTraders(ctx context.Context) error {
	for late := time.Now().Add(30 * time.Second); ; {
		var wrong []error
		for i := range s.traders {
			t := &s.traders[i]
			if has, err := s.visit(ctx, t, ""); err != nil {
				wrong = append(wrong, err)
			} else if has != t.shells {
				wrong = append(wrong, fmt.Errorf("%d shells in place of %d", has, t.shells))
			}
		}
		if wrong == nil {
			return nil
		}
		if time.Now().After(late) || !retry.Sleep(ctx, 2*time.Second) {
			return fmt.Errorf("%d of %d traders, such as: %w", len(wrong), traders, wrong[0])
		}
	}
}

// worth returns the value of each stored inventory. The bots trade two shells for a pearl, which does not change it.
func (s *server) worth(ctx context.Context) (map[string]uint32, error) {
	page, err := admin.ListSaved.Call(ctx, &s.ops, api.SavedQuery{Kind: "profile", Limit: api.MaxSavedListed})
	all := map[string]uint32{}
	for _, r := range page.Rooms {
		var p profile
		saved, err := admin.GetSaved.Call(ctx, &s.ops, api.RoomName{Room: r.Room})
		if err = cmp.Or(err, json.Unmarshal(saved.State, &p)); err != nil {
			return nil, fmt.Errorf("read %s: %w", r.Room, err)
		}
		all[r.Room] = p.Items.Shells + 2*p.Items.Pearls
	}
	return all, err
}

// checkBots returns an error if an inventory is worth less than before, beyond what may be on offer.
func (s *server) checkBots(ctx context.Context, before map[string]uint32) error {
	const onOffer = 4
	now, err := s.worth(ctx)
	for room, was := range before {
		if err == nil && now[room]+onOffer < was {
			err = fmt.Errorf("%s is worth %d shells, and was worth %d", room, now[room], was)
		}
	}
	return err
}

// checkRooms returns an error if a room does not run.
func (s *server) checkRooms(ctx context.Context) error {
	all, err := admin.GetCluster.Call(ctx, &s.ops, api.ClusterRequest{Rooms: 1})
	for _, h := range all.Hosts {
		if len(h.Broken) > 0 {
			return fmt.Errorf("%s is broken: %s", h.Broken[0].Room, h.Broken[0].Cause)
		}
	}
	return err
}
