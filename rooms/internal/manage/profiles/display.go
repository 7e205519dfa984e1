package profiles

import (
	"cmp"
	"context"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// namedProfiles returns the first room with a display name for each owner that has one. An owner is the name that all
// rooms of a user share.
func (s *search) namedProfiles(ctx context.Context, owners []string) (map[string]api.Profile, error) {
	var all []wire.RoomID
	for _, anybodys := range s.roomsOf("") {
		for _, owner := range owners {
			all = append(all, wire.Room(anybodys.Kind(), owner))
		}
	}
	named := map[string]api.Profile{}
	return named, s.read(ctx, unlisted(all), func(p api.Profile, _ entry) {
		if owner := wire.RoomID(p.Room).Name(); p.Name != "" && named[owner].Name == "" {
			named[owner] = p
		}
	})
}

// addNamesOf adds one room for each user that has a display name.
func (s *search) addNamesOf(ctx context.Context, users []string) error {
	if len(users) > api.MaxProfiles {
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("ask for at most %d users", api.MaxProfiles))
	}
	var owners []string
	for _, user := range users {
		owners = append(owners, wire.RoomID(rooms.UserRoom(userroom.AccountKind, user)).Name())
	}
	named, err := s.namedProfiles(ctx, owners)
	for i, user := range users {
		if p, has := named[owners[i]]; has {
			p.User, p.Match = user, api.MatchWhole
			s.add(p)
		}
	}
	return err
}

// nameAccounts gives the accounts among the results the display names of their users, in place of their logins' names.
func (s *search) nameAccounts(ctx context.Context) error {
	var owners []string
	var accounts []*api.Profile
	for i, p := range s.page.Profiles {
		if room := wire.RoomID(p.Room); room.Kind() == userroom.AccountKind {
			owners, accounts = append(owners, room.Name()), append(accounts, &s.page.Profiles[i])
		}
	}
	named, err := s.namedProfiles(ctx, owners)
	for i, p := range accounts {
		p.Login, p.Name, p.User = p.Name, named[owners[i]].Name, cmp.Or(p.User, named[owners[i]].User)
	}
	return err
}
