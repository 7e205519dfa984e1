package serve

import (
	"context"
	"crypto/sha256"
	"encoding/json"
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

	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// sharedSettings are what all machines of a cluster have in common. install --print-settings writes them on one machine,
// and install --settings-file reads them on another.
type sharedSettings struct {
	offsite.Settings                   // a path in them is a key of Files
	Files            map[string][]byte `json:"files"`
}

// The keys of sharedSettings.Files that no setting names.
const (
	sharedClusterKey = "cluster-key"
	sharedBackupKey  = "backup-key"
	sharedGameEnv    = "game.env"
)

// ofOneMachine lists the settings that are not shared. Without the addresses and certificates for players, a new machine
// gets no gateway, which would need a load balancer.
var ofOneMachine = []string{
	"data", "name", "advertise", "ops", "memory", "label", "zone", "history-dir", "backup-dir", "shared-memory",
	"listen", "listen-http", "insecure-no-tls", "domain", "tls-cert", "tls-key",
	"acme-ca", "acme-data", "acme-directory", "acme-eab-file", "acme-email", "acme-profile", "acme-staging",
}

func isShared(variable string) bool { return !isSetting(variable+"=", ofOneMachine...) }

// printSettings implements install --print-settings.
func (k *keeper) printSettings(game string, out, warnings io.Writer) error {
	if k.installed.get("join") == "" {
		return errors.New("this machine is no part of a cluster: run install with --join first, and use sudo")
	}
	if file, ok := out.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return errors.New("standard output is a terminal, and the settings include secrets: redirect it")
	}
	shared, err := k.installed.shared(game, service{name: game}.gameEnv())
	if err != nil {
		return err
	}
	if err := cli.MakePrivate(out); err != nil {
		_, _ = fmt.Fprintf(warnings, "Other users may be able to read the secrets in these settings: %v\n", err)
	}
	return json.NewEncoder(out).Encode(shared)
}

// shared collects the shared settings, and the files that they name.
func (s installedSettings) shared(game, gameEnv string) (all sharedSettings, err error) {
	all = sharedSettings{offsite.Settings{Game: game, HostArgs: s.hostArgs}, map[string][]byte{}}
	for _, name := range slices.Sorted(maps.Keys(s.variables)) {
		if isShared(name) {
			all.Variables = append(all.Variables, name+"="+s.variables[name])
		}
	}
	data := datadir.Dir(s.get("data"))
	add := func(name, path string) string {
		if !filepath.IsAbs(path) { // the units' working directory
			path = data.Path(path)
		}
		contents, readErr := os.ReadFile(path)
		all.Files[name], err = contents, errors.Join(err, readErr)
		return name
	}
	all.Settings = withPaths(all.Settings, add)
	add(sharedClusterKey, datadir.ClusterKey)
	if s.get("backup-to") != "" && data.Has(datadir.BackupKey) {
		add(sharedBackupKey, datadir.BackupKey)
	}
	if !absent(gameEnv) {
		add(sharedGameEnv, gameEnv)
	}
	return all, err
}

// imported are shared settings whose files are on this machine.
type imported struct {
	installedSettings
	gameEnv, backupKey []byte // nil if the other machine has none
	notes              []string
}

// importedPrefix starts the names of the files that --settings-file has brought.
const importedPrefix = "imported-"

// importFile implements --settings-file, which must act before the other settings are parsed. cleanUp removes the files that
// it has written, unless the service uses them by then. It is never nil.
func (k *keeper) importFile(game string, args []string) (cleanUp func() error, err error) {
	v, path := service{name: game}, valueOf(args, "settings-file", "")
	if path == "" {
		return func() error { return nil }, nil
	}
	dir, cleanUp := v.config(), v.removeUnusedImports
	if changesNothing := hasFlag(args, "dry-run") || variable("dry-run") != "" || os.Geteuid() != 0; changesNothing {
		if dir, err = os.MkdirTemp("", "limpet-install-"); err != nil {
			return func() error { return nil }, err
		}
		cleanUp = func() error { return os.RemoveAll(dir) }
	}
	if k.imported, err = importSettings(game, path, dir); err != nil {
		err = fmt.Errorf("--settings-file: %w", err)
	}
	return cleanUp, err
}

// importSettings reads a file of --print-settings, and writes the files that its settings name to dir. Their names depend on
// their contents, so a running service keeps its own if this install fails.
func importSettings(game, path, dir string) (*imported, error) {
	text, err := os.ReadFile(path)
	if err == nil {
		text, err = textfile.Decode(text)
	}
	if err != nil {
		return nil, err
	}
	var shared sharedSettings
	// A package of the game may have printed before them.
	if json.Unmarshal(textfile.FindJSON(text, `{"game":`), &shared) != nil || shared.Files[sharedClusterKey] == nil {
		return nil, fmt.Errorf("%s is not the complete output of install --print-settings", path)
	}
	if shared.Game != game {
		return nil, fmt.Errorf("%s has the settings of the game %q, and this is %s", path, shared.Game, game)
	}
	write := func(name, key string) string {
		contents := shared.Files[key]
		sum := sha256.Sum256(contents)
		file := filepath.Join(dir, fmt.Sprintf("%s%s-%x", importedPrefix, name, sum[:4]))
		if absent(file) {
			err = errors.Join(err, installFile(file, strings.NewReader(string(contents)), 0o640))
		}
		return file
	}
	local := withPaths(shared.Settings, write)
	im := &imported{installedSettings: installedSettings{variables{}, local.HostArgs},
		gameEnv: shared.Files[sharedGameEnv], backupKey: shared.Files[sharedBackupKey]}
	for _, entry := range local.Variables {
		name, value, _ := strings.Cut(entry, "=")
		im.variables[name] = value
	}
	im.set("cluster-key-file", write(sharedClusterKey, sharedClusterKey))
	im.dropForeignDirectory()
	return im, err
}

// dropForeignDirectory keeps this machine from backing up to its own disk, under the name of a directory that the other has.
func (im *imported) dropForeignDirectory() {
	to := offsite.Destination(im.get("backup-to"))
	if !to.IsDir() {
		return
	}
	if backups, _ := remote.List(context.Background(), bucket.Dir(to)); len(backups) == 0 { // an unreadable one is no better
		im.remove("backup-to")
		im.notes = append(im.notes, fmt.Sprintf("warning: this machine will make no backups, because %s has none of the cluster's here: "+
			"mount that directory and repeat this command, or use s3://BUCKET/PATH", to))
	}
}

// checkRedis rejects a Redis that has meant the other machine itself.
func (im *imported) checkRedis(s *settings) error {
	options, _, err := redisstore.ParseURL(s.redis)
	if err != nil || s.redis != im.get("redis") || !slices.ContainsFunc(options.Addrs, flags.Loopback) {
		return nil
	}
	seed, _, _ := strings.Cut(im.get("join"), ",")
	if host, _, _ := net.SplitHostPort(seed); isOwnAddress(host) {
		return nil
	}
	return errors.New("the other machine reaches Redis on loopback: add --redis with an address that this machine reaches")
}

// adopt adds the imported files that have a fixed place to a service.
func (im *imported) adopt(v *service) error {
	v.notes = append(v.notes, im.notes...)
	if im.backupKey != nil {
		path := v.data.Path(datadir.BackupKey)
		if held, err := os.ReadFile(path); err == nil && string(held) != string(im.backupKey) {
			return fmt.Errorf("%s is not the key of the cluster's backups: move it away, and keep it if it has backups of its own", path)
		}
		v.backupKey = im.backupKey
	}
	if im.gameEnv == nil {
		return nil
	}
	switch held, err := os.ReadFile(v.gameEnv()); {
	case err != nil:
		v.notes = append(v.notes, "adds "+v.gameEnv())
	case string(held) != string(im.gameEnv):
		v.notes = append(v.notes, fmt.Sprintf("changes %s; the previous one becomes %[1]s.replaced", v.gameEnv()))
		v.adopted = append(v.adopted, file{v.gameEnv() + ".replaced", 0o600, string(held)})
	}
	v.adopted = append(v.adopted, file{v.gameEnv(), 0o600, string(im.gameEnv)})
	return nil
}

func (v service) importedFiles() []string {
	files, _ := filepath.Glob(filepath.Join(v.config(), importedPrefix+"*")) // the pattern is valid
	return files
}

// shareImported lets the service read the imported files. Hosts read them where they are.
func (v service) shareImported(ctx context.Context) error {
	files := v.importedFiles()
	if files == nil {
		return nil
	}
	_, err := output(exec.CommandContext(ctx, "chgrp", append([]string{v.user()}, files...)...))
	return err
}

// removeUnusedImports deletes the imported files that no installed unit needs.
func (v service) removeUnusedImports() error {
	installed, err := v.readSettings(v.installed(), os.ReadFile)
	if err != nil {
		return err
	}
	inUse := strings.Join(slices.Concat(slices.Collect(maps.Values(installed.variables)), installed.hostArgs), "\n")
	for _, file := range v.importedFiles() {
		if !strings.Contains(inUse, file) {
			err = errors.Join(err, os.Remove(file))
		}
	}
	return err
}
