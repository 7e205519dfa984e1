package backend

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Users exports and deletes the data of users.
type Users interface {
	ExportUser(context.Context, api.UserOrder) (api.UserData, error)
	DeleteUser(context.Context, api.UserOrder) (api.UserDeletion, error)
}

// The endpoints for a user's requests for their data.
var (
	_ = handle("GET /users/{user}", http.StatusOK, (*server).exportUser)
	_ = handle("DELETE /users/{user}", http.StatusAccepted, (*server).deleteUser)
)

// Deletion is the progress of a user's deletion.
type Deletion struct {
	Done    bool   `json:"done"`
	Erased  int    `json:"erased"`            // the user's own rooms that this request has found
	Waiting string `json:"waiting,omitempty"` // why it is not done; hosts retry it
	Unknown bool   `json:"unknown,omitempty"` // nobody has the ID, so there was nothing to delete
}

func (s *server) exportUser(r *http.Request, _ Nothing) (raw, error) {
	data, err := s.Users.ExportUser(r.Context(), api.UserOrder{User: r.PathValue("user")})
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Code == wire.CodeBadRequest {
		return nil, err
	} else if err != nil {
		return nil, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: wire.CodeOf(err).Text}
	}
	return json.Marshal(data)
}

func (s *server) deleteUser(r *http.Request, _ Nothing) (Deletion, error) {
	opshttp.AuditAbout(r.Context(), r.PathValue("user"))
	d, err := s.Users.DeleteUser(r.Context(), api.UserOrder{User: r.PathValue("user")})
	return Deletion{d.Done, len(d.Erased), d.Waiting, d.Unknown}, err
}
