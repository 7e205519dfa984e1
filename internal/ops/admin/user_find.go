package admin

import (
	"context"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/guest"
)

// Routes that find users, online or not.
var (
	// FindProfiles searches the rooms of users for about a second. If the response has Next, the search is incomplete.
	FindProfiles = dataRoute(opshttp.RoleDrain, "profiles", (*server).findProfiles)
	// GetUser reports whether an ID belongs to anybody. It may run an export, and so needs the role for that.
	GetUser = route(opshttp.RoleDrain, "GET /v1/user", func(s *server, ctx context.Context, o api.UserOrder) (api.UserStatus, error) {
		opshttp.AuditAbout(ctx, o.User)
		if err := checkUser(o.User); err != nil {
			return api.UserStatus{}, err
		}
		return api.UserStatus{Unknown: s.isUnknown(ctx, o.User)}, nil
	})
)

var hostProfiles = dataCall("find_profiles", api.Data.Profiles)

func (s *server) findProfiles(ctx context.Context, o api.ProfilesOrder) (api.ProfilesPage, error) {
	opshttp.AuditAbout(ctx, o.User+o.Text+strings.Join(o.Users, " "))
	return unwrap(hostProfiles.atAny(ctx, s, o))
}

// unknownTimeout leaves most of a request's time to the command that asks hasNoData.
const unknownTimeout = 4 * time.Second

// isUnknown returns api.UserStatus.Unknown.
func (s *server) isUnknown(ctx context.Context, user string) bool {
	return s.hasNoData(ctx, user) && s.isAbsent(ctx, user)
}

// hasNoData reports whether nothing is stored of a user. After a failure it is not certain, and so returns false.
func (s *server) hasNoData(ctx context.Context, user string) bool {
	ctx, cancel := context.WithTimeout(ctx, unknownTimeout)
	defer cancel()
	stored, err := unwrap(hostProfiles.atAny(ctx, s, api.ProfilesOrder{User: user}))
	if err == nil && len(stored.Profiles) > 0 { // the usual case, for which no room has to start
		return false
	}
	data, err := s.collectUser(ctx, user)
	return err == nil && data.Unknown
}

// isAbsent reports whether all nodes agree that a user has no connection and no membership.
func (s *server) isAbsent(ctx context.Context, user string) bool {
	p := s.findPlayer(ctx, s.nodes(), user)
	return len(p.Connections)+len(p.Places)+len(p.Missing) == 0
}

// banAndCheck bans a user, and then finds out whether there is one. An ID may be banned before its first use.
func (s *server) banAndCheck(ctx context.Context, o api.BanOrder) (BanAnswer, error) {
	a, err := s.ban(ctx, o)
	wasAbsent := len(a.Rooms)+a.Connections+len(a.Missing) == 0
	if err == nil && wasAbsent && !guest.IsAddress(o.User) {
		a.Unknown = s.hasNoData(ctx, o.User)
	}
	return a, err
}
