//go:build e2e && linux

package ship

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// systemd runs the commands of the game's units with their environment, as systemd would for Type=notify. A user namespace
// has no other users and no control groups, so it ignores the other directives. Package serve has systemd verify them.
type systemd struct {
	log    io.Writer
	notify *net.UnixConn
	main   map[string]*exec.Cmd // by the units that are running
}

// startSystemd returns the script for systemctl.
func startSystemd(t *testing.T, log io.Writer) string {
	notify, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Net: "unixgram", Name: "/run/systemd/notify"})
	must(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	s := &systemd{log: log, notify: notify, main: map[string]*exec.Cmd{}}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			line, err := bufio.NewReader(conn).ReadString('\n')
			words := strings.Split(strings.TrimSpace(line), " ")
			_, _ = fmt.Fprintln(conn, errors.Join(err, s.do(words[0], strings.TrimSuffix(words[len(words)-1], ".service"))))
			_ = conn.Close()
		}
	})
	t.Cleanup(func() {
		_, _, _ = ln.Close(), notify.Close(), os.Remove(notify.LocalAddr().String())
		serving.Wait()
		for _, unit := range slices.Sorted(maps.Keys(s.main)) { // a gateway before its host
			if err := s.stop(unit); err != nil {
				t.Errorf("stop %s: %v", unit, err)
			}
		}
	})
	return fmt.Sprintf(`exec 3<>/dev/tcp/127.0.0.1/%d; echo "$*" >&3; read -r result <&3
[[ $result == "<nil>" ]] || { echo "$result" >&2; exit 1; }`, ln.Addr().(*net.TCPAddr).Port)
}

func (s *systemd) do(verb, unit string) error {
	switch verb {
	case "daemon-reload", "enable":
		return nil
	case "is-active":
		if s.main[unit] == nil {
			return errors.New("inactive")
		}
		return nil
	case "stop", "disable":
		return s.stop(unit)
	case "start", "restart":
		return errors.Join(s.stop(unit), s.start(unit))
	case "reload":
		return s.run(unit, "ExecReload")
	}
	return fmt.Errorf("unknown command %q", verb)
}

// commands returns the commands of a directive. The unit quotes plain words and values as a shell does.
func (s *systemd) commands(unit, directive string) (all []*exec.Cmd, err error) {
	text, err := os.ReadFile("/etc/systemd/system/" + unit + ".service")
	setup := "set -a; "
	for line := range strings.Lines(string(text)) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), "="); {
		case name == "EnvironmentFile" && filepath.IsAbs(value):
			setup += ". " + value + "; "
		case name == "WorkingDirectory":
			setup += "cd " + value + "; "
		case name == "RuntimeDirectory":
			err = errors.Join(err, os.MkdirAll("/run/"+value, 0o755))
		case name == directive:
			script := "exec " + value
			if optional, ok := strings.CutPrefix(value, "-+"); ok {
				script = optional + " || true"
			}
			cmd := exec.Command("sh", "-ec", setup+script)
			cmd.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin", "NOTIFY_SOCKET=" + s.notify.LocalAddr().String()}
			if main := s.main[unit]; main != nil {
				cmd.Env = append(cmd.Env, fmt.Sprint("MAINPID=", main.Process.Pid))
			}
			cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.log, s.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			all = append(all, cmd)
		}
	}
	return all, err
}

func (s *systemd) run(unit, directive string) error {
	all, err := s.commands(unit, directive)
	for _, cmd := range all {
		var said bytes.Buffer
		cmd.Stdout = io.MultiWriter(s.log, &said)
		cmd.Stderr = cmd.Stdout
		if failed := cmd.Run(); failed != nil {
			err = errors.Join(err, fmt.Errorf("%w: %q", failed, &said))
		}
	}
	return err
}

func (s *systemd) start(unit string) error {
	main, err := s.commands(unit, "ExecStart")
	if err := errors.Join(err, s.run(unit, "ExecStartPre")); err != nil {
		return err
	}
	if err := errors.Join(main[0].Start(), s.notify.SetReadDeadline(time.Now().Add(2*time.Minute))); err != nil {
		return err
	}
	s.main[unit] = main[0]
	for message := make([]byte, 4096); ; {
		if n, err := s.notify.Read(message); err != nil || string(message[:n]) == "READY=1" {
			return err
		}
	}
}

func (s *systemd) stop(unit string) error {
	main := s.main[unit]
	if main == nil {
		return nil
	}
	delete(s.main, unit)
	return errors.Join(main.Process.Signal(syscall.SIGTERM), main.Wait())
}
