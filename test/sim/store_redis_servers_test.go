//go:build e2e

package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot/storetest"
)

const redisSlots = 16384

// redisServers is a Redis server, or a Cluster without replicas. One fault at a time may use it.
type redisServers struct {
	url string
	all []*redisServer
}

type redisServer struct {
	*storetest.Redis
	admin *redis.Client
	id    string // in a Cluster
}

func (v *redisServer) do(args ...any) error {
	if err := v.admin.Do(context.Background(), args...).Err(); err != nil {
		return fmt.Errorf("%v on %s: %w", args, v.Addr, err)
	}
	return nil
}

// startRedisServers starts servers that write their log before they reply, so that killing one loses nothing.
func startRedisServers(t *testing.T, shards int) *redisServers {
	servers := new(redisServers)
	var addrs []string
	var busPorts []int
	for range shards {
		process, busPort := startRedis(t, shards > 1)
		busPorts = append(busPorts, busPort)
		v := &redisServer{Redis: process, admin: redis.NewClient(&redis.Options{Addr: process.Addr, ReadTimeout: retryFor})}
		t.Cleanup(func() { _ = v.admin.Close() }) // its server is killed next
		servers.all, addrs = append(servers.all, v), append(addrs, v.Addr)
	}
	servers.url = "redis://" + strings.Join(addrs, ",")
	if shards > 1 {
		servers.url += "?cluster=true"
		if err := servers.formCluster(busPorts); err != nil {
			t.Fatal(err)
		}
	}
	return servers
}

func startRedis(t *testing.T, inCluster bool) (process *storetest.Redis, busPort int) {
	var err error
	for range 5 { // another socket may take the port first
		args := []string{"--appendonly", "yes", "--appendfsync", "no"}
		if inCluster {
			busPort = unusedPort(t)
			args = append(args, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(busPort), "--cluster-announce-ip", "127.0.0.1")
		}
		if process, err = storetest.LaunchRedis(t.TempDir(), args...); err == nil {
			t.Cleanup(process.Kill)
			return process, busPort
		}
	}
	t.Fatal(err)
	return nil, 0
}

func unusedPort(t *testing.T) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err == nil {
		err = l.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return port(l.Addr().String())
}

func (rs *redisServers) formCluster(busPorts []int) (err error) {
	n := len(rs.all)
	for i, v := range rs.all {
		v.id, err = v.admin.Do(context.Background(), "cluster", "myid").Text()
		err = errors.Join(err, v.do("cluster", "set-config-epoch", i+1), v.do("cluster", "addslotsrange", i*redisSlots/n, (i+1)*redisSlots/n-1))
		for j, other := range rs.all[:i] {
			err = errors.Join(err, v.do("cluster", "meet", "127.0.0.1", port(other.Addr), busPorts[j]))
		}
		if err != nil {
			return err
		}
	}
	return rs.awaitServing()
}

// awaitServing waits until each node of a Cluster accepts commands.
func (rs *redisServers) awaitServing() error {
	if len(rs.all) == 1 {
		return nil
	}
	for _, v := range rs.all {
		var info *redis.StringCmd
		serves := eventually(retryFor, func() bool {
			info = v.admin.ClusterInfo(context.Background())
			return strings.Contains(info.Val(), "cluster_state:ok")
		})
		if !serves {
			return fmt.Errorf("%s does not serve: %v", v.Addr, info)
		}
	}
	return nil
}

// faults returns the faults of Redis itself. Each hits one server for some seconds.
func (rs *redisServers) faults() (all []faultKind) {
	add := func(name string, inject func(*redisServer, time.Duration) error) {
		all = append(all, faultKind{name, losesHost, delays, func(s *simulation, r random) {
			v, d := pick(r, rs.all), r.between(time.Second, 4*time.Second)
			s.faultf("%s: %s for %v", name, v.Addr, d)
			if err := errors.Join(inject(v, d), rs.awaitServing()); err != nil {
				s.failf(name, "%v", err)
			}
		}})
	}
	add("crash-redis", (*redisServer).crash)
	add("pause-redis", (*redisServer).pause)
	add("full-redis", (*redisServer).fill)
	add("reset-redis", (*redisServer).reset)
	if len(rs.all) > 1 {
		add("move-slots", rs.moveSlots)
	}
	return all
}

func (v *redisServer) crash(d time.Duration) (err error) {
	v.Kill()
	time.Sleep(d)
	eventually(retryFor, func() bool { // an outgoing connection may have its port for a while
		err = v.Restart()
		return err == nil
	})
	return err
}

// pause makes the server run commands after their callers have given up.
func (v *redisServer) pause(d time.Duration) error {
	err := v.Pause()
	time.Sleep(d)
	return errors.Join(err, v.Resume())
}

// fill puts the server out of memory.
func (v *redisServer) fill(d time.Duration) error {
	err := v.do("config", "set", "maxmemory", 1)
	time.Sleep(d)
	return errors.Join(err, v.do("config", "set", "maxmemory", 0))
}

// reset closes the server's connections and makes it forget its scripts, again and again.
func (v *redisServer) reset(d time.Duration) error {
	const interval = 200 * time.Millisecond
	for range d / interval {
		if err := errors.Join(v.do("client", "kill", "type", "normal"), v.do("script", "flush")); err != nil {
			return err
		}
		time.Sleep(interval)
	}
	return nil
}

// moveSlots moves slots that have keys to the next server.
func (rs *redisServers) moveSlots(from *redisServer, d time.Duration) error {
	ctx, to := context.Background(), rs.all[(slices.Index(rs.all, from)+1)%len(rs.all)]
	for end := time.Now().Add(d); ; {
		key, err := from.admin.RandomKey(ctx).Result()
		if errors.Is(err, redis.Nil) { // all have moved
			return nil
		} else if err != nil {
			return err
		}
		slot, err := from.admin.ClusterKeySlot(ctx, key).Result()
		if err == nil {
			err = from.moveSlot(int(slot), to)
		}
		if err != nil || time.Now().After(end) {
			return err
		}
	}
}

// moveSlot moves one key at a time, so that the keys of a room are apart for a moment.
func (v *redisServer) moveSlot(slot int, to *redisServer) error {
	if err := errors.Join(to.do("cluster", "setslot", slot, "importing", v.id), v.do("cluster", "setslot", slot, "migrating", to.id)); err != nil {
		return err
	}
	for {
		keys, err := v.admin.ClusterGetKeysInSlot(context.Background(), slot, 1).Result()
		if err != nil {
			return err
		}
		if len(keys) == 0 {
			return errors.Join(to.do("cluster", "setslot", slot, "node", to.id), v.do("cluster", "setslot", slot, "node", to.id))
		}
		if err := v.do("migrate", "127.0.0.1", port(to.Addr), keys[0], 0, retryFor.Milliseconds()); err != nil {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
