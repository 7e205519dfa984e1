package redisstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// maxReplicaLag is the maximum number of seconds since a replica's last acknowledgement for it to count as connected.
const maxReplicaLag = 3

// newSentinelGroup returns a client that sends every command to the group's current primary. The caller must close both
// results. The library's own failover client is not used, because it listens to a single Sentinel and does not notice
// when that Sentinel hangs.
func newSentinelGroup(o *redis.UniversalOptions, prefix string, first redis.Hook) (*redis.Client, *follower) {
	f := newFollower(o.Addrs, func(addr string) sentinelClient {
		opts := o.Simple()
		opts.Addr, opts.DB, opts.Username, opts.Password = addr, 0, o.SentinelUsername, o.SentinelPassword
		opts.ReadBufferSize, opts.WriteBufferSize = 4<<10, 4<<10
		return redisSentinel{redis.NewClient(opts), o.MasterName}
	}, func(addr string) serverClient {
		opts := o.Simple()
		opts.Addr = addr
		return redisServer{redis.NewClient(opts), "{" + prefix + "}:redirect"}
	})
	front := redis.NewClient(o.Simple()) // it never connects
	front.AddHook(first)
	front.AddHook(toPrimary{f})
	return front, f
}

// toPrimary is a redis.Hook that forwards commands to the client of the current primary.
type toPrimary struct{ follower *follower }

func (toPrimary) DialHook(next redis.DialHook) redis.DialHook { return next }

func (h toPrimary) ProcessHook(redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		primary, err := h.follower.primary(ctx)
		if err != nil {
			return err
		}
		return primary.Process(ctx, cmd)
	}
}

func (h toPrimary) ProcessPipelineHook(redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		primary, err := h.follower.primary(ctx)
		if err != nil {
			for _, cmd := range cmds {
				cmd.SetErr(err)
			}
			return err
		}
		p := primary.Pipeline()
		if err := p.BatchProcess(ctx, cmds...); err != nil {
			return err
		}
		_, err = p.Exec(ctx)
		return err
	}
}

// redisSentinel implements sentinelClient.
type redisSentinel struct {
	client *redis.Client // not embedded: the compiler would generate a wrapper for each of its many methods
	name   string        // of the group
}

func (s redisSentinel) Close() error { return s.client.Close() }

// report requires only the primary's address. If the user may not run the other subcommands, their fields are zero.
func (s redisSentinel) report(ctx context.Context, discover bool) (sentinelReport, error) {
	// During a failover, the leader replies to MASTER with the new epoch and the previous address.
	master := redis.NewMapStringStringCmd(ctx, "sentinel", "master", s.name)
	addr := redis.NewStringSliceCmd(ctx, "sentinel", "get-master-addr-by-name", s.name)
	id := redis.NewStringCmd(ctx, "sentinel", "myid")
	peers := redis.NewMapStringStringSliceCmd(ctx, "sentinel", "sentinels", s.name)
	replicas := redis.NewMapStringStringSliceCmd(ctx, "sentinel", "replicas", s.name)
	cmds := []redis.Cmder{master, addr, id}
	if discover {
		cmds = append(cmds, peers, replicas)
	}
	p := s.client.Pipeline()
	if err := p.BatchProcess(ctx, cmds...); err != nil {
		return sentinelReport{}, err
	}
	_, err := p.Exec(ctx)
	switch {
	case errors.Is(addr.Err(), redis.Nil):
		return sentinelReport{}, &Trouble{"the Sentinel monitors no primary by the URL's master_name", errors.New("no such master")}
	case addr.Err() != nil:
		return sentinelReport{}, addr.Err()
	case err != nil && (len(addr.Val()) == 0 || !errors.As(err, new(redis.Error))):
		return sentinelReport{}, err
	case len(addr.Val()) != 2:
		return sentinelReport{}, fmt.Errorf("unexpected address of the primary: %q", addr.Val())
	}
	r := sentinelReport{id: id.Val()}
	r.addr = net.JoinHostPort(addr.Val()[0], addr.Val()[1])
	r.epoch, _ = strconv.ParseUint(master.Val()["config-epoch"], 10, 64)
	if !discover {
		return r, nil
	}
	r.peers = map[string]string{}
	for _, peer := range peers.Val() {
		r.peers[net.JoinHostPort(peer["ip"], peer["port"])] = peer["runid"]
	}
	for _, replica := range replicas.Val() {
		r.replicas = append(r.replicas, net.JoinHostPort(replica["ip"], replica["port"]))
	}
	return r, nil
}

// redisServer implements serverClient.
type redisServer struct {
	client      *redis.Client
	redirectKey string // holds "EPOCH ADDRESS"
}

func (s redisServer) Process(ctx context.Context, cmd redis.Cmder) error {
	return s.client.Process(ctx, cmd)
}

func (s redisServer) Pipeline() redis.Pipeliner { return s.client.Pipeline() }

func (s redisServer) Close() error { return s.client.Close() }

func (s redisServer) status(ctx context.Context) (serverStatus, error) {
	p := s.Pipeline()
	redirect, info := p.Get(ctx, s.redirectKey), p.Info(ctx, "replication")
	_, _ = p.Exec(ctx) // each command has its own error
	st := parseReplication(info.Val())
	if epoch, addr, ok := strings.Cut(redirect.Val(), " "); ok {
		st.redirect.addr = addr
		st.redirect.epoch, _ = strconv.ParseUint(epoch, 10, 64) // 0 is never followed
	}
	return st, info.Err()
}

// parseReplication parses the reply to INFO replication.
func parseReplication(text string) serverStatus {
	info := parseInfo(text)
	st := serverStatus{primary: info["role"] == "master"}
	for i := 0; ; i++ {
		replica, ok := info["slave"+strconv.Itoa(i)]
		if !ok {
			return st
		}
		_, lag, _ := strings.Cut(replica, ",lag=")
		lag, _, _ = strings.Cut(lag, ",")
		if n, err := strconv.Atoi(lag); err == nil && n <= maxReplicaLag && strings.Contains(replica, "state=online") {
			st.replicas++
		}
	}
}

func (s redisServer) setRedirect(ctx context.Context, to primaryConfig) error {
	err := s.client.Set(ctx, s.redirectKey, fmt.Sprintf("%d %s", to.epoch, to.addr), redirectTTL).Err()
	if redis.HasErrorPrefix(err, "READONLY") { // it has been demoted
		return nil
	}
	return err
}
