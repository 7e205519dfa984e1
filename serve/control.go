package serve

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/ops/rollout"
	"github.com/limpet-games/limpet/internal/ops/turn"
	"github.com/limpet-games/limpet/internal/program/cli"
)

// On the control socket, a client sends a reloadRequest as a line of JSON, and then the executable. The server responds
// with lines of reloadProgress. The two may be of different releases. The gateway sends the requests of package datadir instead.

type reloadRequest struct {
	Size     int64          `json:"size"` // of the executable
	Force    bool           `json:"force"`
	WatchFor time.Duration  `json:"watch_for"`
	Tolerate int            `json:"tolerate"`
	Canary   time.Duration  `json:"canary,omitempty"`
	Accept   judge.Accepted `json:"accept,omitempty"`
	Undo     bool           `json:"undo,omitempty"` // the server's previous build takes the place of the executable

	ShortWhenQuiet bool          `json:"short_when_quiet,omitempty"`
	Within         time.Duration `json:"within,omitempty"`
	DryRun         bool          `json:"-"` // see dryRunPrefix
}

// dryRunPrefix precedes the JSON of a dry run. A server that would ignore a field for it, and deploy the build, hangs up instead.
const dryRunPrefix = "dry run "

func requestFor(o cli.RolloutOrder) reloadRequest {
	return reloadRequest{
		Force: o.Force, Tolerate: o.Tolerate, Accept: o.Accept, Undo: o.Undo, DryRun: o.DryRun, Within: o.Within,
		WatchFor: max(o.WatchFor, time.Millisecond), Canary: o.Canary, ShortWhenQuiet: o.ShortWhenQuiet,
	}
}

func (r reloadRequest) policy() rollout.Policy {
	return rollout.Policy{
		Force: r.Force, Tolerate: r.Tolerate, Accept: r.Accept, DryRun: r.DryRun, Within: cmp.Or(r.Within, rollout.DefaultWithin),
		WatchFor: cmp.Or(r.WatchFor, rollout.DefaultWatch), Canary: r.Canary, ShortWhenQuiet: r.ShortWhenQuiet,
		By: byServer,
	}
}

// byServer says where the rollouts of serve run.
const byServer = "started on this server"

type reloadProgress struct {
	Text  string `json:"text,omitempty"`
	Done  bool   `json:"done,omitempty"`
	Error string `json:"error,omitempty"`
	// Findings names those that have caused Error.
	Findings []string `json:"findings,omitempty"`
}

// controlTimeout limits how long a client may take to send its request, or to accept a line.
const controlTimeout = time.Minute

// requestReload sends an executable to the server that uses dir, and prints its progress until it has finished.
func requestReload(dir datadir.Dir, r reloadRequest, executable io.Reader, out io.Writer) error {
	conn, err := dir.Dial()
	if err != nil {
		return fmt.Errorf("connect to limpet serve: %w", err)
	}
	defer func() { _ = conn.Close() }()
	if r.DryRun {
		_, _ = io.WriteString(conn, dryRunPrefix) // the next write fails too
	}
	sendErr := json.NewEncoder(conn).Encode(r)
	if sendErr == nil {
		_, sendErr = io.CopyN(conn, executable, r.Size)
	}
	_ = conn.CloseWrite() // the server may have responded, and closed, before it had everything
	for responses := json.NewDecoder(conn); ; {
		var p reloadProgress
		switch err := responses.Decode(&p); {
		case err != nil:
			return fmt.Errorf("limpet serve stopped responding: %w", errors.Join(sendErr, err))
		case p.Error != "":
			return &judge.Halt{Text: p.Error, Names: p.Findings}
		case p.Done:
			return nil
		}
		_, _ = fmt.Fprintln(out, p.Text)
	}
}

// handleReloads runs reloads and confirmations, one at a time, until ctx is done or the terminal is closed.
func (srv *server) handleReloads(ctx context.Context, control *net.UnixListener, hangups <-chan os.Signal) error {
	requests, hadTerminal := make(chan func()), logsToTerminal()
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer func() { _ = control.Close() }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	accepting.Go(func() { srv.accept(ctx, control, requests) })
	select {
	case <-ctx.Done():
		return nil
	case <-srv.started:
	}
	confirm := confirmer{server: srv}
	for confirm.restart(ctx); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-confirm.due:
			confirm.check(ctx)
			continue
		case <-hangups:
			if hadTerminal && !logsToTerminal() {
				return errTerminalClosed
			}
			srv.reloadFile(ctx)
		case reload := <-requests:
			reload()
		}
		confirm.follow(ctx)
	}
}

// maxWaiting is the number of clients that are served at a time. Others wait.
const maxWaiting = 8

// accept passes on a function for each request. Connections that only check whether the server runs send none.
func (srv *server) accept(ctx context.Context, control *net.UnixListener, requests chan<- func()) {
	var clients sync.WaitGroup
	defer clients.Wait()
	waiting := make(chan struct{}, maxWaiting)
	for {
		select {
		case waiting <- struct{}{}:
		case <-ctx.Done():
			return
		}
		conn, err := control.Accept()
		if err != nil {
			<-waiting
			retry.Sleep(ctx, time.Second) // out of descriptors, unless ctx is done
			continue
		}
		clients.Go(func() {
			defer func() { _ = conn.Close(); <-waiting }()
			srv.serveClient(ctx, conn, requests)
		})
	}
}

func (srv *server) serveClient(ctx context.Context, conn net.Conn, requests chan<- func()) {
	defer context.AfterFunc(ctx, func() { _ = conn.SetReadDeadline(time.Now()) })()
	_ = conn.SetReadDeadline(time.Now().Add(controlTimeout))
	in := bufio.NewReader(conn)
	var r reloadRequest
	line, err := in.ReadSlice('\n')
	if string(line) == datadir.BackupsRequest {
		_ = json.NewEncoder(conn).Encode(srv.backupStatus()) // the gateway asks again
		return
	}
	if string(line) == datadir.SetupRequest {
		if setup, err := srv.setup(); err == nil { // the command reports a missing response
			_ = json.NewEncoder(conn).Encode(setup)
		}
		return
	}
	if request, ok := strings.CutPrefix(string(line), datadir.StateRequest); ok && err == nil {
		_ = json.NewEncoder(conn).Encode(srv.stateInBackup(ctx, request)) // the gateway reports a missing response
		return
	}
	if request, ok := strings.CutPrefix(string(line), datadir.OrderRequest); ok && err == nil {
		_ = json.NewEncoder(conn).Encode(srv.execute(ctx, request, requests)) // likewise
		return
	}
	line, r.DryRun = bytes.CutPrefix(line, []byte(dryRunPrefix))
	if err != nil || json.Unmarshal(line, &r) != nil {
		return
	}
	send := func(p reloadProgress) { // the reload continues without its client, whose SSH session may have ended
		_ = conn.SetWriteDeadline(time.Now().Add(controlTimeout))
		_ = json.NewEncoder(conn).Encode(p)
	}
	done := make(chan struct{})
	reload := func() {
		defer close(done)
		_ = conn.SetReadDeadline(time.Now().Add(controlTimeout))
		end := reloadProgress{Done: true}
		if err := srv.reloadLogged(ctx, r, in, func(text string) { send(reloadProgress{Text: text}) }); err != nil {
			end.Error, end.Findings = err.Error(), judge.Names(err)
		}
		send(end)
	}
	for {
		select {
		case requests <- reload:
			<-done
			return
		case <-ctx.Done():
			return
		case <-time.After(reloaderWait):
			if srv.reloading.Load() { // otherwise the server is still starting
				send(reloadProgress{Done: true, Error: turn.Busy(byServer).Error()})
				return
			}
		}
	}
}

// signalCanary is the duration of the canary in a reload by SIGHUP. Tests change it.
var signalCanary = rollout.DefaultCanary

// reloadFile rolls out the file from which the server was started.
func (srv *server) reloadFile(ctx context.Context) {
	file, size, err := openExecutable(srv.state.Program)
	if err != nil {
		srv.log.Error().Err(err).Msg("rollout failed")
		return
	}
	defer func() { _ = file.Close() }()
	_ = srv.reloadLogged(ctx, reloadRequest{Size: size, Canary: signalCanary, ShortWhenQuiet: true}, file, func(string) {})
}

// reloadLogged reloads, and reports the progress and the result to the log too.
func (srv *server) reloadLogged(ctx context.Context, r reloadRequest, executable io.Reader, report func(string)) error {
	srv.reloading.Store(true)
	defer srv.reloading.Store(false)
	out := lines(func(text string) {
		text = srv.installation().Reword(text)
		srv.log.Info().Msg(text)
		report(text)
	})
	before := srv.current.id
	var err error
	if r.Undo {
		err = srv.undo(ctx, r, out)
	} else {
		err = srv.reload(ctx, r, executable, out)
	}
	deployed := err == nil && !r.DryRun
	srv.recordBuilds(deployed || srv.current.id != before)
	if err := srv.builds.prune(srv.current, srv.inUse()...); err != nil {
		srv.log.Warn().Err(err).Msg("cannot remove old builds")
	}
	if err != nil {
		srv.log.Error().Err(err).Msg("rollout failed")
	}
	if deployed {
		srv.notDeployed.Store(nil)
	}
	return err
}

// lines receives the progress of a command, line by line.
type lines func(string)

func (l lines) printf(format string, args ...any) { l(fmt.Sprintf(format, args...)) }

func openExecutable(path string) (_ *os.File, size int64, _ error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}
