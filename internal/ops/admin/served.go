package admin

import (
	"context"
	"mime"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Routes of the gateway of serve. Other nodes respond with status 404.
var (
	// GetServer describes the builds and the backups.
	GetServer = route(opshttp.RoleRead, "GET /v1/server", func(s *server, _ context.Context, _ Nothing) (api.Server, error) {
		return s.askServe(api.ServerOrder{})
	})
	// BackUp starts a backup.
	BackUp = route(opshttp.RoleDrain, "POST /v1/server/backup", func(s *server, _ context.Context, _ Nothing) (api.Server, error) {
		return s.askServe(api.ServerOrder{BackUp: true})
	})
	// RollBack starts the return to the previous build.
	RollBack = route(opshttp.RoleDrain, "POST /v1/server/rollback", func(s *server, _ context.Context, o api.RollbackOrder) (api.Server, error) {
		return s.askServe(api.ServerOrder{RollBack: &o})
	})
	// A backup has the server's secrets, so its download needs the highest role.
	_ = serve[api.BackupName, Nothing](opshttp.RoleDestroy, "POST /v1/server/download", func(s *server) http.Handler {
		return http.HandlerFunc(s.downloadBackup)
	})
)

func (s *server) askServe(o api.ServerOrder) (api.Server, error) {
	if s.AskServe == nil {
		return api.Server{}, plainError{wire.Refuse(wire.CodeNoRoom, "this node is not the gateway of serve")}
	}
	r, err := s.AskServe(o)
	if err == nil && r.Error != "" {
		err = plainError{wire.Refuse(wire.CodeBusy, r.Error)}
	}
	return r.Server, err
}

const downloadTimeout = time.Hour

func (s *server) downloadBackup(w http.ResponseWriter, r *http.Request) {
	file, err := s.openBackup(r)
	if err != nil {
		opshttp.WriteError(w, statusOf(err), err.Error())
		return
	}
	defer func() { _ = file.Close() }()
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(downloadTimeout)) // otherwise the listener's applies
	w.Header().Set("Content-Type", "application/gzip")
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": filepath.Base(file.Name())}))
	http.ServeContent(w, r, "", time.Time{}, file)
}

// openBackup opens only files that serve lists.
func (s *server) openBackup(r *http.Request) (*os.File, error) {
	var name api.BackupName
	if err := readRequest(r, &name); err != nil {
		return nil, err
	}
	status, err := s.askServe(api.ServerOrder{})
	if err != nil {
		return nil, err
	}
	for _, f := range status.Files {
		if f.Time.Equal(name.Time) {
			return os.Open(f.Path)
		}
	}
	return nil, plainError{wire.Refuse(wire.CodeNoRoom, "no backup of that time is kept")}
}
