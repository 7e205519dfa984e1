package serve

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// The roles of the nodes that install sets up.
const (
	hostRole    = "host"
	gatewayRole = "gateway"
)

const defaultHostOps = "127.0.0.1:7402"

// onlyOfServe lists the settings that mean nothing to the nodes of a cluster.
var onlyOfServe = []string{"hosts", "confirm-after", "backup-limit", "run-tasks"}

// backupMirror is the entry of a data directory in which a host keeps its copy of Redis for the backups.
const backupMirror = "backup-mirror"

// membership holds the flags with which install sets up nodes of a cluster in place of serve.
type membership struct {
	seeds                    []string
	advertise, name, keyFile string
	first                    bool // this machine is the first seed, which may start the cluster; set by resolve
}

func (m *membership) register(f *flags.Set) {
	f.List(&m.seeds, "join", "HOST", "install nodes of the cluster whose room hosts are on these machines: a room host with "+
		"--redis, and a gateway with --domain, --tls-cert or --listen", func(s string) error { return flags.Addr(seedAddr(s)) })
	f.String(&m.keyFile, "cluster-key-file", "", "FILE", "with --join, the cluster's secret, which is copied to the data directory")
	f.String(&m.advertise, "advertise", "", "IP", "with --join, this machine's address in the cluster; defaults to the one "+
		"from which it reaches --join", flags.IP)
	f.String(&m.name, "name", flags.HostName(), "NAME", "with --join, the room host's name; the gateway's is NAME-gateway", flags.NodeName)
}

func (m *membership) joins() bool { return len(m.seeds) > 0 }

// seedAddr adds the gossip port of a room host to a seed without a port.
func seedAddr(s string) string {
	if _, _, err := net.SplitHostPort(s); err == nil {
		return s
	}
	return net.JoinHostPort(s, "7400")
}

// resolve checks the flags, and finds this machine's address.
func (m *membership) resolve(s *settings) error {
	for name := range s.flags.Given() {
		switch {
		case s.flags.FromEnv(name):
		case m.joins() && s.redis == "" && strings.HasPrefix(name, "backup"):
			return fmt.Errorf("--%s needs --redis: the room hosts of a cluster make its backups", name)
		case m.joins() && slices.Contains(onlyOfServe, name):
			return fmt.Errorf("--%s is a setting of serve, which --join replaces", name)
		case !m.joins() && (name == "cluster-key-file" || name == "advertise" || name == "name"):
			return fmt.Errorf("--%s needs --join", name)
		}
	}
	if !m.joins() {
		return nil
	}
	if s.redis == "" && !s.hasGateway() {
		return errors.New("--join needs --redis for a room host, or --domain, --tls-cert or --listen for a gateway")
	}
	if s.redis == "" {
		s.backupTo = ""
	}
	var unreachable error
	for i, seed := range m.seeds {
		m.seeds[i] = seedAddr(seed)
		route, err := net.Dial("udp", m.seeds[i]) // which sends nothing
		if err != nil {
			unreachable = err
			continue
		}
		from, to := flags.HostOnly(route.LocalAddr().String()), flags.HostOnly(route.RemoteAddr().String())
		_ = route.Close()
		m.advertise, m.first = cmp.Or(m.advertise, from), m.first || i == 0 && from == to
	}
	if m.advertise == "" {
		return fmt.Errorf("--join: %w", unreachable)
	}
	return nil
}

// hasGateway reports whether the settings ask for a gateway on a machine of a cluster.
func (s *settings) hasGateway() bool { return s.secure() || s.given("listen") != "" }

// clusterNode is a room host or a gateway that has a unit of its own.
type clusterNode struct {
	datadir.Node
	role     string
	settings []string // NAME=VALUE
}

// plan returns this machine's nodes: the host, then the gateway.
func (m *membership) plan(v service, s *settings) (all []clusterNode) {
	add := func(role, name string, port int, ops string, env []string) {
		at := func(port int) string { return net.JoinHostPort(m.advertise, fmt.Sprint(port)) }
		n := datadir.Node{Name: name, Gossip: at(port), Link: at(port + 1), Ops: ops, Runtime: "/run/" + v.user() + "-" + role}
		all = append(all, clusterNode{n, role, append(env,
			setting("name", name), setting("gossip", n.Gossip), setting("link", n.Link), setting("ops", ops),
			setting("join", strings.Join(m.seeds, ",")), setting("ops-token-file", v.data.Path(datadir.OpsTokens)),
			setting("undo-dir", v.data.Path("previous-builds")))})
	}
	// Some defaults of serve do not suit a cluster.
	unlessSet := func(env []string, drop ...string) []string {
		return slices.DeleteFunc(env, func(entry string) bool {
			return slices.ContainsFunc(drop, func(flag string) bool { return strings.HasPrefix(entry, setting(flag, "")) && variable(flag) == "" })
		})
	}
	drop := []string{"drain-deadline", "drain-spread", "pages"}
	if s.redis == "" || !s.hasGateway() {
		drop = append(drop, "memory")
	}
	hostOps, gatewayOps := defaultHostOps, cmp.Or(s.ops, defaultOps)
	if !s.hasGateway() {
		hostOps = cmp.Or(s.ops, hostOps)
	}
	if s.hosts = 1; s.redis != "" {
		env := unlessSet(s.hostEnv(v.data), drop...)
		if s.backupTo != "" {
			env = append(env, setting("backup-to", string(s.backupTo)), setting("backup-dir", cmp.Or(variable("backup-dir"), v.data.Path(backupMirror))))
		}
		add(hostRole, m.name, 7400, hostOps, env)
	}
	if s.hasGateway() {
		add(gatewayRole, daemon.GatewayName(m.name), 7410, gatewayOps, unlessSet(slices.Concat(s.gatewayEnv(v.data), v.copied), drop...))
	}
	for i := range all {
		all[i].settings = saved(all[i].settings)
	}
	if s.backupTo != "" { // saved drops this variable, which may hold the key of a restore
		all[0].settings = append(all[0].settings, setting("backup-key", v.data.Path(datadir.BackupKey)))
	}
	return all
}

// secret returns the cluster secret that the data directory must get, or nil if it keeps or generates its own.
func (m *membership) secret(dir datadir.Dir, force bool) ([]byte, error) {
	path := dir.Path(datadir.ClusterKey)
	if m.keyFile == "" {
		if absent(path) && !m.first {
			return nil, fmt.Errorf("--join needs the cluster's secret: run install --print-settings on one of its machines, "+
				"and pass the output to --settings-file (or copy %s from there, for --cluster-key-file)", path)
		}
		return nil, nil
	}
	given, err := keyring.Open(m.keyFile, zerolog.Nop())
	if err != nil {
		return nil, fmt.Errorf("--cluster-key-file: %w", err)
	}
	if held, err := keyring.Open(path, zerolog.Nop()); err == nil && !force {
		if !slices.Contains(held.IDs(), given.IDs()[0]) {
			return nil, fmt.Errorf("%s holds another secret, perhaps after a rotation: omit --cluster-key-file to keep it, or "+
				"replace it with --force", path)
		}
		return nil, nil
	}
	return os.ReadFile(m.keyFile)
}

// writeNodeData prepares the data directory as serve would. No node may be running, because their user can plant links
// in it.
func (v service) writeNodeData(s *settings, secret []byte) error {
	state := datadir.State{Game: v.name, Program: v.program(), Redis: true, RedisAt: redisLocation(s.redis), Joined: true}
	for _, n := range v.nodes {
		state.Nodes = append(state.Nodes, n.Node)
	}
	raw, err := json.Marshal(state)
	if err == nil && secret != nil {
		err = atomicfile.Copy(v.data.Path(datadir.ClusterKey), atomicfile.Options{Mode: 0o600}, bytes.NewReader(secret))
	}
	if err == nil {
		err = atomicfile.Copy(v.data.Path(datadir.StateFile), atomicfile.Options{Mode: 0o600}, bytes.NewReader(raw))
	}
	if err == nil && v.backupKey != nil {
		err = atomicfile.Copy(v.data.Path(datadir.BackupKey), atomicfile.Options{Mode: 0o600}, bytes.NewReader(v.backupKey))
	}
	if err == nil && s.backupTo != "" {
		err = s.backupTo.Prepare(v.data)
	}
	if err != nil {
		return err
	}
	return ensureSecrets(v.data)
}

// checkBackups returns an error if this machine could not write the backups that the settings ask for.
func (m *membership) checkBackups(ctx context.Context, v service, s *settings) error {
	if s.backupTo == "" {
		return nil
	}
	if startsTheCluster := m.first && m.keyFile == ""; !m.joins() || startsTheCluster {
		return s.checkDestination(ctx, v.data)
	}
	if v.backupKey == nil && s.backupKey == "" && !v.data.Has(datadir.BackupKey) && !m.first {
		return errors.New("--backup-to needs the same key on all machines: set it on the first one, and bring that one's " +
			"settings here with --print-settings and --settings-file")
	}
	return s.backupTo.Check(ctx, v.data, false)
}

// leave removes nodes that have never joined. They would be a second cluster on the same store.
func (v service) leave(ctx context.Context) (err error) {
	for _, unit := range v.installed() {
		err = errors.Join(err, v.remove(ctx, unit))
	}
	// The next attempt may choose another store.
	return errors.Join(err, os.Remove(v.data.Path(datadir.ClusterKey)), v.data.WriteState(datadir.State{Game: v.name, Joined: true, Unused: true}))
}

// adminClient returns a client with the tokens of a data directory.
func adminClient(dir datadir.Dir, urls []string) (*admin.Client, error) {
	_, token, err := opshttp.ReadTokens(dir.Path(datadir.OpsTokens))
	return &admin.Client{URLs: urls, Token: token}, err
}

// rebalanceWait is how long install waits for the other hosts to see that a new one takes rooms.
const rebalanceWait = 5 * time.Second

// takeShare has the other hosts migrate rooms to a new one. It would otherwise get only new rooms, while those of the machine
// that was full stay there.
func (v service) takeShare(ctx context.Context, say lines) {
	client, err := adminClient(v.data, []string{"http://" + v.nodes[0].Ops})
	planned := 0
	for late := time.Now().Add(rebalanceWait); err == nil; {
		var plan api.BalanceAnswer
		plan, err = admin.Rebalance.Call(ctx, client, api.BalanceOrder{DryRun: true})
		seenByAll := true
		planned = 0
		for _, host := range plan.Hosts {
			planned += host.V.MovesAll
			seenByAll = seenByAll && host.V.Hosts >= len(plan.Hosts)
		}
		if seenByAll || time.Now().After(late) || !retry.Sleep(ctx, readyPoll) {
			break
		}
	}
	if err == nil && planned > 0 {
		_, err = admin.Rebalance.Call(ctx, client, api.BalanceOrder{})
	}
	switch {
	case err != nil:
		say.printf("warning: this host gets only new rooms until you run %s rebalance: %v", v.name, err)
	case planned > 0:
		say.printf("rebalancing: about %d rooms migrate in the background", planned)
	}
}

// joinTimeout is how long install waits for its nodes to find those of another machine.
const joinTimeout = 20 * time.Second

// awaitCluster describes the cluster once the nodes have joined it. A node that finds nobody is ready all the same,
// because it may be the first.
func (m *membership) awaitCluster(ctx context.Context, v service, out io.Writer) error {
	client, err := adminClient(v.data, []string{"http://" + v.nodes[0].Ops})
	if err != nil {
		return err
	}
	elsewhere := func(n api.NodeReport) bool { return flags.HostOnly(n.Link) != m.advertise }
	for late := time.Now().Add(joinTimeout); ; {
		all, err := admin.GetCluster.Call(ctx, client, api.ClusterRequest{Rooms: 1})
		nodes := slices.Concat(all.Hosts, all.Gateways)
		known, otherStore := checkSameStore(all.Hosts, m.name)
		if otherStore != nil {
			return otherStore
		}
		if err == nil && (known || time.Now().After(late)) && // then it is not ready, which install reports
			(m.first && len(nodes) >= len(v.nodes) || slices.ContainsFunc(nodes, elsewhere)) {
			_, err = fmt.Fprintf(out, "the cluster's room hosts: %d, gateways: %d\n", len(all.Hosts), len(all.Gateways))
			return err
		}
		if time.Now().After(late) || !retry.Sleep(ctx, time.Second) {
			return errors.Join(fmt.Errorf("found no node at %s: check that one runs there with the same secret and another --name, "+
				"and that the machines reach each other's ports 7400 and 7410 (TCP and UDP), 7401 and 7411", strings.Join(m.seeds, ", ")), err)
		}
	}
}

// checkSameStore returns an error if a host shares its store with none of the others. Hosts notice that themselves, but
// only after it has outlasted a failover. known is false while the host has not reached its store.
func checkSameStore(hosts []api.NodeReport, name string) (known bool, err error) {
	i := slices.IndexFunc(hosts, func(n api.NodeReport) bool { return n.Name == name })
	if i < 0 || hosts[i].StoreID == 0 {
		return i < 0, nil
	}
	for _, n := range hosts {
		switch {
		case n.StoreID == 0 || n.Name == name || flags.HostOnly(n.Link) == flags.HostOnly(hosts[i].Link):
		case n.StoreID == hosts[i].StoreID:
			return true, nil
		default:
			err = fmt.Errorf("--redis is not the store of the host %s: use the same server and database on all machines", n.Name)
		}
	}
	return true, err
}
