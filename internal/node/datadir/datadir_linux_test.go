package datadir

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
)

func TestFind(t *testing.T) {
	top, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func(home string) { systemHome = home }(systemHome)
	systemHome = filepath.Join(top, "system")
	t.Setenv("XDG_STATE_HOME", filepath.Join(top, "user"))
	serve := func(game string, d Dir) (stop func()) {
		def, err := Default(game)
		err = errors.Join(err, os.MkdirAll(string(d), 0o700), d.WriteState(State{Game: game}), d.Announce(def))
		ln, listenErr := d.Listen()
		if err := errors.Join(err, listenErr); err != nil {
			t.Fatal(err)
		}
		return func() { _ = ln.Close() }
	}
	check := func(game, data string, want Dir, running bool) {
		t.Helper()
		if got, err := Find(game, data); err != nil || got.Dir != want || got.Running != running {
			t.Errorf("Find(%q, %q) = %+v, %v; want %q, running: %t", game, data, got, err, want, running)
		}
	}
	check("chess", "", "", false)

	stop := serve("chess", System("chess"))
	check("chess", "", System("chess"), true)
	check("", "", System("chess"), true)
	check("go", "", "", false)

	own := Dir(filepath.Join(top, strings.Repeat("a path too long for a socket ", 5)))
	stopOwn := serve("chess", own)
	if _, err := Find("chess", ""); err == nil || !strings.Contains(err.Error(), "several") {
		t.Errorf("two servers: %v", err)
	}
	check("", string(own), own, true)
	stop()
	check("chess", "", own, true)
	stopOwn()
	check("chess", "", own, false)
	check("", "", "", false)

	t.Chdir(top)
	check("chess", filepath.Base(string(own)), own, false)

	// The link outlives the directory, which another game then uses.
	if err := os.RemoveAll(string(own)); err != nil {
		t.Fatal(err)
	}
	check("chess", "", System("chess"), false)
	stop = serve("go", own)
	check("chess", "", System("chess"), false)
	stop()

	// Another user's directory must not keep limpet from trying the default ports. Root can read it anyway.
	if err := os.Mkdir(string(System("backups")), 0); err != nil {
		t.Fatal(err)
	}
	check("", "", "", false)
	if _, err := Find("backups", ""); err == nil && os.Geteuid() != 0 {
		t.Errorf("a game's own directory without access: %v", err)
	}
}

func TestFindForSudo(t *testing.T) {
	home := t.TempDir()
	defer func() { lookupUser = user.Lookup }()
	lookupUser = func(name string) (*user.User, error) { return &user.User{HomeDir: filepath.Join(home, name)}, nil }
	t.Setenv("SUDO_USER", "ann")
	d := Dir(filepath.Join(home, "ann", ".local", "state", "limpet-chess"))
	err := errors.Join(os.MkdirAll(string(d), 0o700), d.WriteState(State{Game: "chess"}))
	if found := FindForSudo("chess"); found.Dir != "" {
		t.Errorf("found a stopped server: %+v", found)
	}
	ln, listenErr := d.Listen()
	if err := errors.Join(err, listenErr); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	if !FindForSudo("chess").Running || FindForSudo("go").Running {
		t.Error("the running server is not found, or is taken for another game's")
	}
}
