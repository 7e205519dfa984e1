package serve

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/alert"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
)

// startFailedFile is the marker of an [alert.StartReporter].
const startFailedFile = "start-failed"

// errInvalidSetting stands for an error that has been printed, and that may quote a secret.
var errInvalidSetting = errors.New("a setting is invalid")

// startReporter has a marker in shared memory too, because the data directory may be what prevents the start. A unit's
// /tmp does not outlast its process.
func (a *app) startReporter(dir datadir.Dir, webhook string) alert.StartReporter {
	r := alert.StartReporter{Webhook: webhook, Title: cmp.Or(variable("ops-title"), a.game.Name), Transport: http.DefaultTransport}
	if isOwn(dir.Path(datadir.Secrets)) {
		r.Markers = append(r.Markers, dir.Path(startFailedFile))
	}
	name := fmt.Sprintf("%s-limpet-%d-%.8x", startFailedFile, os.Geteuid(), sha256.Sum256([]byte(dir)))
	r.Markers = append(r.Markers, filepath.Join(cmp.Or(variable("shared-memory"), "/dev/shm"), name))
	return r
}

// reportFailedStart sends the alert that no child is there to send. It reads the arguments itself, since they may be invalid.
func (a *app) reportFailedStart(ctx context.Context, args []string, cause error, log io.Writer) {
	dir, err := a.dataDir(valueOf(args, "data", ""))
	if err != nil || dir.Running() || offsite.IsCopy(dir) {
		return
	}
	isBeingSetUp := errors.Is(cause, errInvalidSetting) && absent(dir.Path(datadir.StateFile))
	if isBeingSetUp || errors.Is(cause, context.Canceled) {
		return
	}
	if err := a.startReporter(dir, valueOf(args, "alert-url", "")).Failed(ctx, cause); err != nil {
		_, _ = fmt.Fprintf(log, "cannot tell --alert-url that the server does not start: %v\n", err)
	}
}

// afterStart does what follows a successful start, and returns when ctx is done.
func (srv *server) afterStart(ctx context.Context) error {
	s, dir := srv.settings, srv.builds.dir
	for _, text := range s.doubts {
		srv.log.Warn().Msg(text)
	}
	select {
	case <-srv.started:
	case <-ctx.Done():
		return nil
	}
	s.hasStarted = true
	if err := supervisor.WriteFile(dir.Path(keepRoomsFile), []byte(s.keepRooms())); err != nil {
		srv.log.Warn().Err(err).Msg("cannot record --keep-rooms")
	}
	if err := srv.app.startReporter(dir, s.given("alert-url")).Started(ctx); err != nil {
		srv.log.Warn().Err(err).Msg("cannot end the alert about earlier starts")
	}
	<-ctx.Done()
	return nil
}
