package host

import (
	"fmt"
	"math"
	"net"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/internal/ops/alert"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
)

// settings are the settings of a room host's process.
type settings struct {
	cluster   daemon.ClusterFlags
	ops       opshttp.Flags
	alerts    alert.Flags
	memory    daemon.MemoryFlags
	log       daemon.LogFlags
	store     storeFlags
	backups   backupFlags
	host      engine.Config
	keepRooms time.Duration
	pacer     *overload.Pacer // of background work; nil if the use of the CPUs is unknown
	isolate   isolateFlags
	flags     *flags.Set

	opsListener func() (net.Listener, error) // replaces --ops if not nil
	routes      []routes.Route               // of Handle
	failures    *routes.Failures             // of those routes
	served      []rooms.Kind                 // including isolated kinds

	drainTimeout time.Duration
	stuckTimeout time.Duration
	labels       []string
	acceptBuilds []string

	shared         string
	restartTimeout time.Duration
}

func newFlags(program string, s *settings) *flags.Set {
	f := flags.New(program,
		"Runs a room host, which keeps rooms in memory, saves them, and recovers the rooms of crashed hosts.")
	s.cluster.Register(f, flags.HostName(), "127.0.0.1:7400", "127.0.0.1:7401")
	s.store.register(f)
	s.backups.register(f)
	f.Int(&s.host.MaxRooms, "max-rooms", 20_000, 1, 1_000_000,
		"maximum live rooms; more are placed elsewhere or rejected as unavailable")
	f.Int(&s.host.MaxActivations, "max-activations", 256, 1, 65_536,
		"maximum rooms starting concurrently; more are rejected as busy")
	f.Int(&s.host.MailboxBytes, "mailbox-bytes", 1<<20, 64<<10, 1<<30,
		"maximum queued input per room; clients resend the excess")
	f.Int(&s.host.Writer.MaxBytes, "save-bytes", 128<<20, 1<<20, min(1<<36, math.MaxInt),
		"maximum checkpoint bytes queued for the store; further saves are delayed")
	f.Duration(&s.host.LeaseTTL, "lease", 2*time.Second, time.Second, time.Minute,
		"how long an unresponsive host keeps its rooms before failover")
	f.Duration(&s.keepRooms, "keep-rooms", 0, 0, 10*365*24*time.Hour,
		"retention of empty saved rooms, unless their kind sets KeepFor; 0 keeps them forever")
	f.Duration(&s.drainTimeout, "drain-deadline", 20*time.Second, 0, time.Hour,
		"time to migrate rooms or wait out a store outage at shutdown; remaining rooms are saved, or left in "+
			"shared memory during an outage; 0 migrates none")
	f.Bool(&s.host.Rebalance, "rebalance",
		"automatically migrate up to 10 rooms per second away while load is well above the mean")
	f.List(&s.labels, "label", "KEY=VALUE",
		"host label for room placement, such as region=eu", checkLabel)
	f.String(&s.shared, "shared-memory", sharedMemory, "DIR",
		"in-memory directory for handover (restart in place); empty disables handover")
	f.Duration(&s.restartTimeout, "restart-within", 15*time.Second, time.Second, directory.MaxRestart,
		"how long other nodes delay failover during a handover")
	f.List(&s.acceptBuilds, "accept-build", "ID", "run this build even if stored rooms do not load or lose data; a host that "+
		"refuses a build names its ID")
	s.memory.Register(f)
	f.Duration(&s.stuckTimeout, "stuck-deadline", 15*time.Second, 0, time.Hour,
		"drain and exit with status 1 if an abandoned room's code hangs this long and other hosts accept rooms; 0"+
			" disables")
	f.Bool(&s.host.Patient, "debugger", "allow a debugger to attach and pause room code; set by limpet dev --debug")
	s.isolate.register(f)
	s.ops.Register(f, "127.0.0.1:7402")
	s.alerts.Register(f)
	s.log.Register(f)
	return f
}

func checkLabel(s string) error {
	_, err := parseLabels([]string{s})
	return err
}

// parseLabels parses KEY=VALUE pairs.
func parseLabels(all []string) (map[string]string, error) {
	labels := map[string]string{}
	for _, s := range all {
		k, v, ok := strings.Cut(s, "=")
		if !ok {
			return nil, fmt.Errorf("label %q: want KEY=VALUE", s)
		}
		labels[k] = v
	}
	return labels, directory.CheckLabels(labels)
}
