package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/recovery"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// restoreTarget is what a machine knows of the server that a restore is for.
type restoreTarget struct {
	dir       datadir.Dir
	state     *datadir.State // nil unless a server has used a store from there
	installed offsite.Settings
	given     offsite.Settings // the flags of the command, and their variables
}

func (a *app) findRestoreTarget(data string, given []string) (t restoreTarget, err error) {
	t.given.Variables = given
	found, err := datadir.Find(a.name, data)
	if err != nil {
		return t, err
	}
	v := service{name: a.name}
	installed, err := v.readSettings(v.installed(), os.ReadFile)
	if err != nil && !errors.Is(err, fs.ErrPermission) { // without root, the installed server is not the target
		return t, err
	}
	installedDir := cmp.Or(datadir.Dir(installed.get("data")), datadir.System(a.name))
	if t.dir = found.Dir; t.dir == "" && data == "" && installed.variables != nil {
		t.dir = installedDir
	}
	if t.dir == "" {
		if t.dir, err = a.dataDir(data); err != nil && t.given.Get("redis") == "" { // a host's container needs none
			return t, err
		}
	}
	if found.Dir != "" && !found.State.Unused {
		t.state = &found.State
	}
	if t.dir == installedDir || isSameFile(string(t.dir), string(installedDir)) {
		t.installed.HostArgs = installed.hostArgs
		for name, value := range installed.variables {
			t.installed.Variables = append(t.installed.Variables, name+"="+value)
		}
	}
	return t, nil
}

// usesRedis reports whether the rooms belong into a Redis, whatever the backup says.
func (t restoreTarget) usesRedis() bool {
	return t.given.Get("redis") != "" || t.installed.Get("redis") != "" || t.state != nil && (t.state.Redis || t.state.Joined)
}

// isBareStore reports whether the directory is the --data of hosts that run without serve.
func (t restoreTarget) isBareStore() bool { return backup.HasStore(string(t.dir)) }

// isServer reports whether the directory has, or has had, a server's data. What a failed restore has put there does not count.
func (t restoreTarget) isServer() bool {
	hasData := t.dir.Has(datadir.ClusterKey) || t.dir.Has(datadir.Store)
	return t.dir.Has(datadir.StateFile) || hasData && !t.dir.Has(datadir.RestoreFailed)
}

// isSetUp reports whether the machine has all but the rooms. Any other is a new one, and also gets the secrets and the settings.
func (t restoreTarget) isSetUp() bool {
	hasSecrets := t.dir.Has(datadir.ClusterKey) && recovery.CheckFinished(t.dir) == nil
	isHostsContainer := t.dir == "" || variable("join") != "" && variable("redis") != "" && t.given.Get("data") == ""
	return isHostsContainer || t.isBareStore() || t.usesRedis() && t.state != nil && hasSecrets
}

// findRedis implements [recovery.Request.FindRedis]. A server that runs without install has its flags only in its backups.
func (t restoreTarget) findRedis(backups ...datadir.Dir) (recovery.Redis, error) {
	for _, s := range []offsite.Settings{t.given, t.installed} {
		if s.Get("redis") != "" {
			return redisOf(s)
		}
	}
	hasEmbeddedStore := t.state != nil || t.installed.Variables != nil || t.isBareStore()
	if !t.usesRedis() && hasEmbeddedStore {
		return recovery.Redis{}, nil
	}
	for _, dir := range backups {
		s, _ := offsite.ReadSettings(dir) // a file has none
		if s.Get("redis") == "" || t.state != nil && t.state.RedisAt != redisLocation(s.Get("redis")) {
			continue
		}
		r, err := redisOf(locatedIn(dir, s))
		r.OfBackup = t.state == nil
		return r, err
	}
	if t.usesRedis() {
		return recovery.Redis{}, errors.New("the rooms of this server belong into a Redis that the backup does not name: set --redis")
	}
	return recovery.Redis{}, nil
}

// redisOf returns the Redis that settings give the hosts.
func redisOf(s offsite.Settings) (r recovery.Redis, err error) {
	get := func(flag string) string { return valueOf(s.HostArgs, flag, s.Get(flag)) }
	r.URL, r.Name = s.Get("redis"), redisLocation(s.Get("redis"))
	files := daemon.RedisTLS{CA: get("redis-ca"), Cert: get("redis-cert"), Key: get("redis-key")}
	if _, _, err := redisstore.ParseURL(r.URL); err != nil {
		return r, fmt.Errorf("--redis: %w", err)
	}
	if err := files.Check(r.URL); err != nil {
		return r, err
	}
	r.Config.TLS, err = files.Open(certs.Watch{Log: zerolog.Nop(), What: "redis"})
	return r, err
}
