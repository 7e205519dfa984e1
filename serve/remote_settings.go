package serve

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// fileFlags are the settings of serve and its children that name a file, beside auth-keys.
var fileFlags = []string{"tls-cert", "tls-key", "acme-ca", "acme-eab-file", "checkpoint-keys-file", "redis-ca", "redis-cert", "redis-key"}

// withPaths returns the settings with each path replaced. The names that it passes to replace are distinct.
func withPaths(s offsite.Settings, replace func(name, path string) string) offsite.Settings {
	s.Variables, s.HostArgs = slices.Clone(s.Variables), slices.Clone(s.HostArgs)
	for i, entry := range s.Variables {
		for _, flag := range fileFlags {
			if file, ok := strings.CutPrefix(entry, setting(flag, "")); ok {
				s.Variables[i] = setting(flag, replace(flag, file))
			}
		}
		if list, ok := strings.CutPrefix(entry, setting("auth-keys", "")); ok {
			keys := strings.Split(list, ",")
			for j, key := range keys {
				if algorithm, file, ok := strings.Cut(key, ":"); ok {
					keys[j] = algorithm + ":" + replace(fmt.Sprint("auth-key-", j+1), file)
				}
			}
			s.Variables[i] = setting("auth-keys", strings.Join(keys, ","))
		}
	}
	for _, flag := range fileFlags {
		if i, prefix := findValue(s.HostArgs, flag); i >= 0 {
			s.HostArgs[i] = prefix + replace("host-"+flag, s.HostArgs[i][len(prefix):])
		}
	}
	return s
}

// findValue returns the index of the argument that has a flag's value, or -1, and what precedes the value there.
func findValue(args []string, flag string) (int, string) {
	for i, arg := range slices.Backward(args) {
		if flagName(arg) != flag {
			continue
		}
		if name, _, joined := strings.Cut(arg, "="); joined {
			return i, name + "="
		}
		if i+1 < len(args) {
			return i + 1, ""
		}
	}
	return -1, ""
}

// settingsSaver provides the files of datadir.RestoredSettings for each backup, on one server and in a cluster.
type settingsSaver struct {
	gameEnv  string
	contents map[string][]byte // by name; like the nodes, it keeps what it has read if a file goes away
}

// newSettingsSaver returns a saver for the data directory dir, which is "" for a host.
func newSettingsSaver(game string, dir datadir.Dir) *settingsSaver {
	saver := &settingsSaver{service{name: game}.gameEnvCopy(), map[string][]byte{}}
	if absent(saver.gameEnv) && dir != "" {
		saver.gameEnv = dir.Path(offsite.GameEnvFile)
	}
	return saver
}

// forBackups returns the function that provides the settings of serve for its backups.
func (s *settings) forBackups(game string, dir datadir.Dir) func() ([]remote.File, error) {
	variables := slices.DeleteFunc(saved(s.variables()), func(entry string) bool {
		return isSetting(entry, "data", "backup-to", "run-tasks", "join") // the last is of a cluster whose backup it was restored from
	})
	current, saver := offsite.Settings{Game: game, Variables: variables, HostArgs: s.hostArgs}, newSettingsSaver(game, dir)
	return func() ([]remote.File, error) { return saver.save(current, saver.read) }
}

// isSetting reports whether an entry of an environment sets one of the flags.
func isSetting(entry string, names ...string) bool {
	return slices.ContainsFunc(names, func(flag string) bool { return strings.HasPrefix(entry, setting(flag, "")) })
}

// read returns a file of this machine, or nil if it has never been readable. name is as from withPaths.
func (s *settingsSaver) read(name, file string) []byte {
	if data, err := os.ReadFile(flags.Trim(file)); err == nil {
		s.contents[name] = data
	}
	return s.contents[name]
}

// save returns the settings, the game's variables, and the files that the settings name, which it gets from read.
func (s *settingsSaver) save(current offsite.Settings, read func(name, file string) []byte) (files []remote.File, err error) {
	if data := s.read("game.env", s.gameEnv); data != nil {
		files = append(files, remote.FileOf(offsite.GameEnvFile, data))
	}
	current = withPaths(current, func(name, file string) string {
		data := read(name, file)
		if data == nil { // the nodes have started without it
			return file
		}
		entry := path.Join(datadir.RestoredSettings, name)
		files = append(files, remote.FileOf(entry, data))
		return entry
	})
	text, err := json.MarshalIndent(current, "", "  ")
	return append(files, remote.FileOf(offsite.SettingsFile, text)), err
}

// locatedIn returns restored settings with the paths that their files have in dir.
func locatedIn(dir datadir.Dir, restored offsite.Settings) offsite.Settings {
	return withPaths(restored, func(_, file string) string {
		if path.Dir(file) == datadir.RestoredSettings {
			return dir.Path(file)
		}
		return file
	})
}

// inherit makes the settings that a restore has left the defaults, by setting the variables that are unset. It must
// precede parse.
func (s *settings) inherit(a *app, args []string) error {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	data := variable("data")
	if i, prefix := findValue(args, "data"); i >= 0 {
		data = args[i][len(prefix):]
	}
	dir, err := a.dataDir(data)
	s.testCopy = err == nil && dir.Has(datadir.TestCopy)
	if err != nil || !dir.Has(offsite.SettingsFile) {
		return nil // the command reports a directory that it cannot use
	}
	// Root does not take settings from the server's user, but from the copy that its restore has kept.
	sources := []datadir.Dir{dir, datadir.Dir(service{name: a.name}.config())}
	trusted := slices.IndexFunc(sources, func(d datadir.Dir) bool { return isOwn(d.Path(offsite.SettingsFile)) })
	if trusted < 0 {
		return nil
	}
	s.restoredIn = sources[trusted]
	restored, err := offsite.ReadSettings(s.restoredIn)
	if err != nil {
		return err
	}
	restored = locatedIn(dir, restored)
	s.inherited, s.hostArgs = true, restored.HostArgs
	s.restoredTo, s.lacksGateway = restored.Get("backup-to"), restored.LacksGateway
	for _, flag := range []string{"alert-url", "heartbeat-url"} {
		isOn := !slices.Contains([]string{"", "off"}, restored.Get(flag))
		isGiven := hasFlag(args, flag) || variable(flag) != ""
		if isOn && !isGiven && offsite.IsCopy(dir) {
			s.restoredURLs = append(s.restoredURLs, flag)
		}
	}
	for _, entry := range restored.Variables {
		name, value, _ := strings.Cut(entry, "=")
		if _, given := os.LookupEnv(name); !given {
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return err
}

// isOwn reports whether a file exists, and belongs to this process's user.
func isOwn(file string) bool {
	info, err := os.Lstat(file)
	if err != nil {
		return false
	}
	uid, _ := owner(info)
	return uid == os.Geteuid()
}

func (v service) gameEnv() string { return v.config() + "/game.env" }

// gameEnvCopy is a copy that the service's user can read.
func (v service) gameEnvCopy() string { return v.gameEnv() + ".copy" }

// adoptRestored moves restored files that root will read out of the data directory, where the service could replace them.
// It reads them in the directory from.
func (v *service) adoptRestored(from datadir.Dir) error {
	adopt := func(from, to string) error {
		text, err := os.ReadFile(from)
		if err == nil {
			v.adopted = append(v.adopted, file{to, 0o600, string(text)})
		}
		return err
	}
	for i, c := range v.copies {
		if filepath.Dir(c[0]) == v.data.Path(datadir.RestoredSettings) {
			v.copies[i][0] = c[1] + ".restored"
			if err := adopt(from.Path(datadir.RestoredSettings, filepath.Base(c[0])), v.copies[i][0]); err != nil {
				return err
			}
		}
	}
	if !from.Has(offsite.GameEnvFile) {
		return nil
	}
	if absent(v.gameEnv()) {
		return adopt(from.Path(offsite.GameEnvFile), v.gameEnv())
	}
	held, _ := os.ReadFile(v.gameEnv()) // a dry run may lack the right
	restored, err := os.ReadFile(from.Path(offsite.GameEnvFile))
	if err == nil && string(held) != string(restored) { // it may have the credentials of a test copy
		v.notes = append(v.notes, fmt.Sprintf("warning: keeps %s, which differs from the backup's %s", v.gameEnv(), v.data.Path(offsite.GameEnvFile)))
	}
	return err
}

// keepRestored runs a restore. If root thereby gives settings to the service's user, it keeps a copy for install.
func (v service) keepRestored(restore func() error) error {
	dir := v.data.Path(datadir.RestoredSettings)
	before, _ := os.Lstat(dir) // there may be none
	if err := restore(); err != nil {
		return err
	}
	after, err := os.Lstat(dir)
	if isNew := err == nil && !os.SameFile(before, after); !isNew || isOwn(dir) || v.installed() == nil {
		return nil
	}
	kept := filepath.Join(v.config(), datadir.RestoredSettings)
	if v.data.Has(datadir.TestCopy) { // it must not get the original's credentials unasked
		return os.RemoveAll(kept)
	}
	if err := errors.Join(os.RemoveAll(kept), os.Mkdir(kept, 0o700), os.CopyFS(kept, os.DirFS(dir))); err != nil {
		return fmt.Errorf("the data is restored, but install will not find the backup's settings: %w", err)
	}
	return nil
}
