package backend

import (
	"net/http"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// The endpoints for moderation tools. They are equivalent to the admin API's.
var (
	_ = handle("GET /bans", http.StatusOK, (*server).listBans)
	_ = handle("POST /bans", http.StatusCreated, (*server).createBan, wire.CodeTooBig)
	_ = handle("DELETE /bans/{user}", http.StatusNoContent, (*server).deleteBan)
	_ = handle("POST /notices", http.StatusCreated, (*server).createNotice, wire.CodeTooBig)
)

// NewBan is the request to ban a user.
type NewBan struct {
	User   string  `json:"user"`
	For    integer `json:"for"`              // seconds
	Reason string  `json:"reason,omitempty"` // shown to the player
}

// Ban describes a ban.
type Ban struct {
	User    string    `json:"user"`
	Reason  string    `json:"reason"`
	Since   time.Time `json:"since"`
	Until   time.Time `json:"until"`
	Unknown bool      `json:"unknown,omitempty"` // of a new ban: nobody has the ID
}

// Bans lists all active bans, newest first.
type Bans struct {
	Bans []Ban `json:"bans"`
}

// NoticeResult reports how many connections a notice reached.
type NoticeResult struct {
	Heard int `json:"heard"`
}

func toBan(b access.Ban) Ban {
	return Ban{User: b.User, Reason: b.Reason, Since: b.Since, Until: b.Until}
}

func (s *server) listBans(*http.Request, Nothing) (Bans, error) {
	all := Bans{Bans: []Ban{}}
	bans, err := s.Admin.Bans()
	for _, b := range bans {
		all.Bans = append(all.Bans, toBan(b))
	}
	return all, err
}

func (s *server) createBan(r *http.Request, q NewBan) (Ban, error) {
	opshttp.AuditAbout(r.Context(), q.User)
	b, unknown, err := s.Admin.Ban(r.Context(), api.BanOrder{User: q.User, For: float64(q.For), Reason: q.Reason})
	ban := toBan(b)
	ban.Unknown = unknown
	return ban, err
}

func (s *server) deleteBan(r *http.Request, _ Nothing) (Nothing, error) {
	return Nothing{}, s.Admin.Unban(r.Context(), api.UnbanOrder{User: r.PathValue("user")})
}

func (s *server) createNotice(r *http.Request, q api.Notice) (NoticeResult, error) {
	opshttp.AuditAbout(r.Context(), q.Text)
	id, keyed, err := requestID(r, "")
	if err != nil {
		return NoticeResult{}, err
	}
	var key []byte
	if keyed {
		key = id[:]
	}
	heard, err := s.Admin.Notify(r.Context(), q, key)
	return NoticeResult{heard}, err
}
