package redisstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

// ErrUnsuitable means that Inspect reached a server and rejected it. It is returned wrapped.
var ErrUnsuitable = errors.New("this Redis is unsuitable as a store")

// ErrReplica is an ErrUnsuitable for a server that is a replica, which a failover may change.
var ErrReplica = fmt.Errorf("%w: it is a replica: use the primary's address, or Sentinels with master_name", ErrUnsuitable)

// Inspect checks the servers' versions and settings. It returns ErrUnsuitable for servers that would lose rooms in
// normal operation: Redis before 6.2, a replica, or a server that evicts keys, unless eviction is allowed. Settings
// that risk data in a crash produce warnings, each a single line with the fix. If a server rejects writes, in general
// or from this user, the error wraps a [Trouble].
func (s *Store) Inspect(ctx context.Context) ([]string, error) {
	warnings, err := s.inspectServers(ctx)
	if err != nil {
		return nil, err
	}
	more, err := s.inspectWrites(ctx)
	if err != nil {
		return nil, err
	}
	return append(warnings, more...), nil
}

// inspectWrites is the part of Inspect that writes.
func (s *Store) inspectWrites(ctx context.Context) (warnings []string, err error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	if _, err := s.Beat(ctx, "inspection", uint64(time.Now().UnixMilli())); err != nil {
		if strings.Contains(err.Error(), "WRONGTYPE") { // see guardKey
			return nil, errIncompleteCopy
		}
		return nil, fmt.Errorf("inspect redis: test write: %w", s.diagnosed(ctx, err))
	}
	err = s.client.Eval(ctx, undeclaredKeyScript, []string{"{" + s.cfg.Prefix + "}"}).Err()
	if err != nil && strings.Contains(err.Error(), "undeclared key") {
		warnings = append(warnings, "redis refuses scripts that use undeclared keys: rooms above 4 KiB cannot be saved or "+
			"loaded; start Dragonfly with --default_lua_flags=allow-undeclared-keys")
	}
	return warnings, nil
}

// inspectServers is the part of Inspect that writes nothing.
func (s *Store) inspectServers(ctx context.Context) ([]string, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	nodes, err := s.masters(ctx)
	if err != nil {
		return nil, fmt.Errorf("inspect redis: %w", s.diagnosed(ctx, err))
	}
	var warnings []string
	for _, addr := range slices.Sorted(maps.Keys(nodes)) {
		w, err := s.inspectNode(ctx, nodes[addr])
		name := nodeName(addr)
		if err != nil {
			return nil, fmt.Errorf("inspect %s: %w", name, s.diagnosed(ctx, err))
		}
		for _, line := range w {
			warnings = append(warnings, name+" "+line)
		}
	}
	return warnings, nil
}

// undeclaredKeyScript uses an undeclared key, as the scripts do for large checkpoints.
const undeclaredKeyScript = "return redis.call('EXISTS', KEYS[1] .. ':probe')"

// mode returns "standalone", "cluster" or "sentinel". Valkey renamed the field in version 8.
func mode(info map[string]string) string { return cmp.Or(info["redis_mode"], info["server_mode"]) }

// remedy returns instructions for changing a setting. Managed services forbid CONFIG.
func remedy(conf func(name string) string, name, value string) string {
	if conf(name) == "" {
		return fmt.Sprintf("set %s to %s in the server's configuration, or in the provider's settings of a managed Redis", name, value)
	}
	return fmt.Sprintf("CONFIG SET %s %s", name, value)
}

func (s *Store) inspectNode(ctx context.Context, c redis.UniversalClient) ([]string, error) {
	text, err := c.Info(ctx).Result()
	if forbidden(err) {
		return s.inspectWithoutInfo(ctx, c)
	}
	if err != nil {
		return nil, err
	}
	info, conf := parseInfo(text), func(name string) string { return setting(ctx, c, name) }
	if err := s.suitable(info, conf); err != nil {
		return nil, err
	}
	if mode(info) == "cluster" && !s.cluster {
		if text, err := c.ClusterInfo(ctx).Result(); err == nil && parseInfo(text)["cluster_size"] != "1" { // a single-node Cluster serves all slots
			return nil, fmt.Errorf("%w: it is a node of a Cluster: add cluster=true to the URL", ErrUnsuitable)
		}
		s.slots.apart.Store(true)
	}
	return crashWarnings(info, s.cfg.WaitReplicas, conf), nil
}

// inspectWithoutInfo checks a server that forbids INFO, as some managed services do, with other commands.
func (s *Store) inspectWithoutInfo(ctx context.Context, c redis.UniversalClient) ([]string, error) {
	if err := c.Ping(ctx).Err(); err != nil {
		return nil, err
	}
	conf := func(name string) string { return setting(ctx, c, name) }
	info := map[string]string{"maxmemory_policy": conf("maxmemory-policy")}
	if role, err := c.Do(ctx, "ROLE").Slice(); err == nil && len(role) > 0 {
		info["role"], _ = role[0].(string)
	}
	if err := s.suitable(info, conf); err != nil {
		return nil, err
	}
	unseen := "version, persistence"
	if info["maxmemory_policy"] == "" {
		unseen += ", eviction (want maxmemory-policy noeviction)"
	}
	if info["role"] == "" {
		unseen += ", role"
	}
	return []string{"rejects INFO, which was renamed or is forbidden; not checked: " + unseen + "; fix: ACL SETUSER NAME +info"}, nil
}

// forbidden reports whether a command is unavailable, because the user has no permission or it was renamed or disabled.
func forbidden(err error) bool {
	return err != nil && (strings.HasPrefix(err.Error(), "NOPERM") || strings.HasPrefix(err.Error(), "ERR unknown command"))
}

// suitable returns the reason to reject a server, or nil. Fields that are missing from info are not checked.
func (s *Store) suitable(info map[string]string, conf func(name string) string) error {
	if mode(info) == "sentinel" {
		return fmt.Errorf("%w: it is a Sentinel: add master_name=NAME to the URL", ErrUnsuitable)
	}
	if v := info["redis_version"]; v != "" && !atLeast(v, 6, 2) {
		return fmt.Errorf("%w: version %s, want 6.2 or newer", ErrUnsuitable, v)
	}
	if info["role"] == "slave" {
		return ErrReplica
	}
	policy := info["maxmemory_policy"]
	if policy != "" && policy != "noeviction" && !s.cfg.AllowEviction {
		return fmt.Errorf("%w: it evicts keys (maxmemory-policy %s), so rooms and leases could vanish; fix: %s (or allow_eviction=true in the URL)",
			ErrUnsuitable, policy, remedy(conf, "maxmemory-policy", "noeviction"))
	}
	return nil
}

// crashWarnings returns warnings about data that a crash would lose. conf returns a setting, or "" if it is unreadable.
func crashWarnings(info map[string]string, wait int, conf func(name string) string) []string {
	var lines []string
	warn := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if p := info["maxmemory_policy"]; p != "" && p != "noeviction" {
		warn("evicts keys (maxmemory-policy %s), which allow_eviction permits: rooms may be lost; fix: %s", p, remedy(conf, "maxmemory-policy", "noeviction"))
	}
	if info["aof_enabled"] == "1" && info["aof_last_write_status"] == "err" {
		warn("fails to write its append-only file: check its log and disk")
	}
	if have, _ := strconv.Atoi(info["connected_slaves"]); have < wait {
		warn("has %d replicas and wait_replicas is %d: nothing becomes durable until more connect", have, wait)
	}
	if info["rdb_last_bgsave_status"] == "err" {
		warn("fails to write its snapshots: check its log and disk")
	}
	if info["loading"] == "1" {
		warn("is still loading its data: rooms cannot be claimed until it finishes")
	}
	return lines
}

func setting(ctx context.Context, c redis.Cmdable, name string) string {
	values, err := c.ConfigGet(ctx, name).Result()
	if err != nil { // CONFIG is often forbidden, and INFO covers most settings
		return ""
	}
	return values[name]
}

func parseInfo(text string) map[string]string {
	info := make(map[string]string)
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			info[name] = value
		}
	}
	return info
}

func atLeast(version string, major, minor int) bool {
	a, rest, _ := strings.Cut(version, ".")
	b, _, _ := strings.Cut(rest, ".")
	m, err1 := strconv.Atoi(a)
	n, err2 := strconv.Atoi(b)
	return err1 == nil && err2 == nil && (m > major || m == major && n >= minor)
}
