package serve

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/internal/program/gatewayd"
)

// settings are the flags of serve and install. The children get them as environment variables, which a process
// listing does not show, and which leave the hosts' command line to the game.
type settings struct {
	restoredState
	flags        *flags.Set
	data         string
	listen, ops  string
	redis        string
	hosts        int
	guests       bool
	noGuests     bool
	confirmAfter time.Duration
	acceptBuild  string // only serve has the flag
	trial        bool   // likewise
	backups      offsite.Schedule
	backupTo     offsite.Destination
	backupKey    string      // its text, or a file
	inherited    bool        // from a restored backup
	restoredIn   datadir.Dir // has the datadir.RestoredSettings that this user can trust
	log          daemon.LogFlags
	hostArgs     []string // those after "--"

	doubts     []string // see doubts.go
	hasStarted bool     // serve has, so an error is not that of a start

	hosting hosting
	noTLS   bool // the gateway's --insecure-no-tls
}

// gatewayFlags are the flags of gatewayd that serve offers too. The others are available as variables.
var gatewayFlags = []string{
	"domain", "acme-email", "acme-directory", "acme-ca", "acme-profile", "acme-eab-file",
	"listen-http", "tls-cert", "tls-key", "insecure-no-tls",
	"trusted-proxies", "client-ip-header",
	"origins", "canonical-host", "cross-origin-isolation", "auth-keys", "auth-jwks", "auth-issuer", "auth-audience",
	"auth-tickets", "max-connections", "max-cpu", "address-connections", "address-guests", "log-history", "alert-url", "heartbeat-url",
}

const aboutSettings = "\n\nArguments after -- go to the room hosts. The environment goes to all children, so it can hold the " +
	"game's variables and any other setting of gatewayd and roomd."

func newSettings(command, about string) (*settings, error) {
	f := flags.New("limpet "+command, about+aboutSettings)
	f.Usual("domain", "listen", "data", "backup-to", "backup-key", "alert-url", "heartbeat-url")
	s := &settings{flags: f}
	f.String(&s.data, "data", "", "DIR", "directory for rooms, secrets, certificates and builds; defaults to "+
		"/var/lib/limpet-GAME for root, otherwise ~/.local/state/limpet-GAME")
	f.String(&s.listen, "listen", "", "HOST:PORT", "address for players; defaults to :443 with --domain or --tls-cert, otherwise "+
		"127.0.0.1:8080, or for serve to :$PORT without TLS if that variable is set", flags.OptionalAddr)
	if err := s.registerGateway(); err != nil {
		return nil, err
	}
	f.Bool(&s.guests, "guests", "admit guests beside the players of --auth-keys, --auth-jwks or --auth-tickets; a game with accounts does so anyway")
	f.Bool(&s.noGuests, "no-guests", "admit only players with a token of your own; turns accounts off")
	f.Int(&s.hosts, "hosts", 2, 1, 16, "room hosts; a new server with a single CPU has one")
	f.String(&s.redis, "redis", "", "URL", "Redis store, in place of the embedded one")
	f.String(&s.ops, "ops", "", "HOST:PORT", "operations listener of the gateway; defaults to that of the last run, at first "+
		defaultOps+" if that is free", flags.OptionalAddr)
	f.Duration(&s.confirmAfter, "confirm-after", 10*time.Minute, 0, 365*24*time.Hour,
		"confirm new state versions once a build has run this long without a failure; 0 leaves it to limpet rollout --confirm")
	f.String(new(string), "backup-to", "", "URL", "bucket or directory that gets the backups in place of the data directory, as "+
		"s3://BUCKET/PATH?endpoint=URL with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; or off", func(text string) (err error) {
		s.backupTo, err = offsite.ParseDestination(text)
		return err
	})
	f.String(&s.backupKey, "backup-key", "", "FILE", "key for --backup-to, or a file with it, from backup --new-key; the data directory keeps a copy")
	f.Bool(new(bool), "run-tasks", "in a test copy, run the tasks that its rooms start, which may call your other services")
	s.backups.Register(f)
	s.log.Register(f)
	return s, nil
}

// registerGateway adds gatewayFlags. The gateway checks their values.
func (s *settings) registerGateway() error {
	var described bytes.Buffer
	gatewayd.Command([]string{"--" + flags.DescribeFlag}, &described, io.Discard)
	var all []flags.Description
	if err := json.Unmarshal(described.Bytes(), &all); err != nil {
		return fmt.Errorf("describe the gateway's flags: %w", err)
	}
	for _, name := range gatewayFlags {
		i := slices.IndexFunc(all, func(d flags.Description) bool { return d.Flag == "--"+name })
		if i < 0 {
			return fmt.Errorf("the gateway has no flag --%s", name)
		}
		switch help, list := strings.CutSuffix(all[i].Help, flags.ListHelp); {
		case list:
			s.flags.List(new([]string), name, all[i].Kind, help)
		case all[i].Kind == "":
			s.flags.Bool(new(bool), name, help)
		default:
			s.flags.String(new(string), name, all[i].Default, all[i].Kind, help)
		}
	}
	return nil
}

// parse reads the arguments and the environment. If ok is false, the command must exit with status.
func (s *settings) parse(args []string, std cli.Streams) (status int, ok bool) {
	if i := slices.Index(args, "--"); i >= 0 {
		args, s.hostArgs = args[:i], args[i+1:]
	}
	if status, ok := std.Parse(s.flags, args); !ok {
		return status, false
	}
	for _, arg := range s.hostArgs {
		if name := flagName(arg); slices.Contains(managed, name) {
			return s.flags.Bad(fmt.Errorf("--%s cannot follow --: serve sets it for each host", name)), false
		}
	}
	if s.guests && s.noGuests {
		return s.flags.Bad(errors.New("--guests and --no-guests are mutually exclusive")), false
	}
	if err := checkSystem(); err != nil {
		return s.flags.Bad(err), false
	}
	s.isolate(std.Err)
	if err := errors.Join(s.checkGateway(), s.chooseListen()); err != nil {
		return s.flags.Bad(err), false
	}
	if strings.HasPrefix(s.ops, ":") { // the same addresses, but a URL needs a host
		s.ops = "0.0.0.0" + s.ops
	}
	if !s.secure() && !flags.Loopback(s.listen) && !s.noTLS {
		return s.flags.Bad(errors.New("--listen " + s.listen + " is reachable from other machines: it needs --domain, or --tls-cert " +
			"and --tls-key (or --insecure-no-tls, behind a TLS-terminating proxy)")), false
	}
	return 0, true
}

// chooseHosts sets the default of --hosts, given the nodes of the last run. Two hosts on one CPU would only take turns, and
// each would discard the other's cache of the store.
func (s *settings) chooseHosts(cores float64, last []datadir.Node) {
	if cores <= 1 && len(last) <= 2 && !s.flags.IsSet("hosts") { // the gateway is a node too
		s.hosts = 1
	}
}

// given returns a setting as the user gave it, or "".
func (s *settings) given(name string) string {
	if slices.Contains(s.muted, name) {
		return ""
	}
	for _, v := range s.flags.Environment() {
		if value, ok := strings.CutPrefix(v, flags.EnvName(name)+"="); ok {
			return value
		}
	}
	return ""
}

func (s *settings) secure() bool { return s.given("domain") != "" || s.given("tls-cert") != "" }

// publicAddrs returns the addresses at which the gateway listens for players.
func (s *settings) publicAddrs() []string {
	plain := s.given("listen-http")
	if s.given("domain") != "" {
		plain = cmp.Or(plain, ":80")
	}
	if plain == "" || plain == "off" {
		return []string{s.listen}
	}
	return []string{s.listen, plain}
}

// url returns the address of the game's page, or "" if only the certificate has its name.
func (s *settings) url() string {
	host, port, _ := net.SplitHostPort(s.listen)
	domain, _, _ := strings.Cut(s.given("domain"), ",")
	switch {
	case domain != "":
		return "https://" + strings.TrimSuffix(net.JoinHostPort(domain, port), ":443") + "/"
	case s.secure():
		return ""
	case host == "" || net.ParseIP(host).IsUnspecified():
		host = "127.0.0.1"
	}
	return "http://" + net.JoinHostPort(host, port) + "/"
}

// managed lists the settings of children that only serve sets.
var managed = []string{
	"name", "gossip", "link", "ops", "join", "advertise", "cluster-key-file", "ops-token-file", "ops-tls-cert", "ops-tls-key",
	"cluster-ca", "node-cert", "node-key", "data", "redis", "undo-dir",
}

// withheld lists the variables that children do not inherit.
var withheld = slices.Concat(managed, []string{"backup-to", "backup-key", "accept-build", "trial"})

// setting returns the environment entry for a flag. Of several entries for one variable, the last counts.
func setting(flag, value string) string { return flags.EnvName(flag) + "=" + value }

// environment returns the variables of a child: defaults, which this process's environment and the flags override.
func (s *settings) environment(defaults ...string) []string {
	return slices.DeleteFunc(slices.Concat(defaults, s.variables()), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "NOTIFY_SOCKET" || strings.HasPrefix(name, "WATCHDOG_") || isSetting(v, withheld...)
	})
}

// gatewayEnv returns the gateway's variables, except for its addresses in the cluster.
func (s *settings) gatewayEnv(dir datadir.Dir) []string {
	// There is no other gateway to which players could move.
	defaults := []string{setting("drain-spread", "0s"), setting("pages", dir.Path(pagesLink)), memoryShare(gatewayMemory), historyIn(dir)}
	defaults = append(defaults, s.guestDefaults()...)
	if s.given("domain") != "" {
		defaults = append(defaults, setting("acme-data", dir.Path(datadir.Certificates)))
	}
	if !s.secure() && flags.Loopback(s.listen) { // other machines can connect only through a proxy on this one
		defaults = append(defaults, setting("trusted-proxies", "127.0.0.1,::1"))
	}
	env := s.environment(defaults...)
	if s.hosting != (hosting{}) {
		env = append(env, setting("insecure-no-tls", fmt.Sprint(s.noTLS)))
	}
	return append(env, setting("listen", s.listen), setting("cluster-key-file", dir.Path(datadir.ClusterKey)))
}

// guestDefaults returns the gateway's settings for players without a token. With a login there are none: the gateway then
// admits guests only if it is told to, or if its build has accounts.
func (s *settings) guestDefaults() []string {
	hasKeys := s.given("auth-keys")+s.given("auth-jwks") != ""
	onlyTickets, _ := strconv.ParseBool(s.given("auth-tickets")) // false if it is not given
	switch {
	case s.noGuests && !hasKeys && s.given("auth-issuer")+s.given("auth-audience")+variable("insecure-anonymous") == "":
		return []string{setting("guests", "false"), setting("auth-tickets", "true")} // the game's own routes sign players in
	case s.noGuests:
		return []string{setting("guests", "false")}
	case hasKeys, onlyTickets:
		return nil
	}
	return []string{setting("guests", "true")}
}

// hostEnv returns the hosts' variables, except for their addresses in the cluster.
func (s *settings) hostEnv(dir datadir.Dir) []string {
	store := setting("data", dir.Path(datadir.Store))
	if s.redis != "" {
		store = setting("redis", s.redis)
	}
	// Hosts stop together, so they save their rooms instead of migrating them.
	defaults := []string{setting("drain-deadline", "0s"), memoryShare(hostsMemory / s.hosts), historyIn(dir)}
	return append(s.environment(defaults...), store,
		setting("cluster-key-file", dir.Path(datadir.ClusterKey)))
}

func historyIn(dir datadir.Dir) string { return setting("history-dir", dir.Path(datadir.History)) }

// The memory limits of the children, in percent of the machine's memory. Load shedding starts at 70% of each, so all of
// them shed before the machine runs out.
const gatewayMemory, hostsMemory = 30, 90

func memoryShare(percent int) string {
	return setting("memory", fmt.Sprint(daemon.MachineMemory()>>20*int64(percent)/100))
}
