package health

import (
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// Condition is a kind of problem, with the texts shown to the operator on call.
type Condition struct {
	Code     string
	Severity api.Severity
	Status   string // status of a node that has it; an enumerated value of the API
	Title    string
	Do       string // recommended action, in one or two sentences
	Runbook  string // a heading in docs/operations/runbook.md, and the name of a rule in Prometheus
	Counts   string // what Problem.Count counts

	// doLocal replaces Do on a host whose store is a file.
	doLocal string
	// doServed replaces Do under serve, whose operator does not start nodes.
	doServed string

	by finder
	// causes suppress this condition on a node that has one of them.
	causes []*Condition
	// lasts is the number of consecutive checks that must find the condition before it is reported.
	lasts int
	// symptomOf are the conditions that can explain this one. They must be declared before it.
	symptomOf []*Condition
	// byBuild is set if a bad build can cause the condition.
	byBuild bool
	// diagnosed is set for the conditions of diagnose.go. They can be more severe than Severity, are recorded in the
	// history, and outlast their evidence by lingerChecks.
	diagnosed bool
}

// finder is the set of places in which a condition is detected.
type finder int

const (
	byHosts finder = 1 << iota
	byGateways
	byView       // from any one node's view of the cluster
	byComparison // by comparing the reports of all nodes
	byAll        = byHosts | byGateways
)

// conditions lists all conditions. Within a severity they are reported in this order, which puts causes before effects.
var conditions []*Condition

func condition(by finder, s api.Severity, code string, c Condition) *Condition {
	c.by, c.Severity, c.Code = by, s, code
	conditions = append(conditions, &c)
	return &c
}

// conditionOf returns the condition with a code, or nil if only a later release knows it.
func conditionOf(code string) *Condition {
	if at := rankOf(code); at < len(conditions) {
		return conditions[at]
	}
	return nil
}

// AdviceUnderServe returns p.Do for the operator of serve. It keeps what the verdict has added, such as a suspect build.
func AdviceUnderServe(p api.Problem) string {
	c := conditionOf(p.Code)
	if c == nil || c.doServed == "" {
		return p.Do
	}
	return strings.Replace(p.Do, c.Do, c.doServed, 1)
}

// rankOf returns the sort position of a code. Unknown codes come last.
func rankOf(code string) int {
	for at, c := range conditions {
		if c.Code == code {
			return at
		}
	}
	return len(conditions)
}

const keepHosts = " Do not restart any host until then: unsaved changes exist only in their memory."

const serveRestarts = "The server restarts processes that crash or hang, and its log shows why. If it shows nothing, check whether the " +
	"machine is out of CPU or memory."

// Problems of a build that has never run on the store.
var (
	BuildRefused = condition(byHosts, api.Warning, "build_refused", Condition{
		Title: "A build takes no rooms, because stored rooms would break or lose data", Runbook: "LimpetBuildRefused",
		Do: "Deploy a fix, or the build that ran before it (on Kubernetes: helm rollback). If the loss is intended, add the name to " +
			"Kind.Obsolete, or do as the details say."})
	BuildRehearsing = condition(byHosts, api.Hint, "build_rehearsing", Condition{
		Title: "A build takes no rooms until it has been tried on the stored ones", Runbook: "LimpetBuildRefused",
		Do: "Wait. Its hosts get ready by themselves if no room would break or lose data."})
	DeploysFail = condition(byHosts, api.Hint, "deploys_fail", Condition{
		Title: "No rollout can work, because the game's program does not start beside a running host", Runbook: "LimpetBuildRefused",
		Do: "Each check of a build runs main in a further process. Serve HTTP with host.Handle and profiles from the operations " +
			"listener, or let main go on if its port is taken."})
)

// Problems of the whole cluster or its store.
var (
	NoHost = condition(byView, api.Critical, "no_host", Condition{
		Title: "No room host is up: players cannot play", Runbook: "LimpetNoHost",
		Do:       "Start the room hosts. The last lines of their logs show why they exited.",
		doServed: serveRestarts})
	NoGateway = condition(byView, api.Critical, "no_gateway", Condition{
		Title: "No gateway is up: players cannot connect", Runbook: "LimpetNoHost",
		Do:       "Start the gateways. The last lines of their logs show why they exited.",
		doServed: serveRestarts})
	StoreFull = condition(byHosts, api.Critical, "store_full", Condition{
		Title: "The store is full: rooms are not saved, and no new ones start", Runbook: "LimpetStoreDoesNotAnswer",
		Status: "not saving",
		Do: "Give Redis more memory (redis-cli config set maxmemory SIZE) or disk space. Delete rooms only with limpet " +
			"saved --remove." + keepHosts,
		doLocal: "Free space on the disk of the data directory. Delete rooms only with limpet saved --remove." + keepHosts})
	StoreRefuses = condition(byHosts, api.Critical, "store_refuses", Condition{
		Title: "The store rejects writes: no new rooms start", Runbook: "LimpetStoreDoesNotAnswer", Status: "not saving",
		Do: "Fix the error that the store reports; its log has details." + keepHosts})
	StoreSlow = condition(byHosts, api.Warning, "store_slow", Condition{
		Title: "The store is slow", Runbook: "LimpetStoreSlow", Status: "slow store", diagnosed: true, lasts: 15,
		causes: []*Condition{StoreFull, StoreRefuses},
		Do: "Check the store's CPU and disk, its slow commands (redis-cli slowlog get), and the network between it and " +
			"the hosts. More hosts do not help.",
		doLocal: "The disk of the data directory is the bottleneck, unless the CPU is listed too. Stop other programs that " +
			"write to it, or use a faster one. More hosts do not help."})
	StoreDamaged = condition(byHosts, api.Critical, "store_damaged", Condition{
		Title: "The database file is damaged: some rooms may be unreadable", Runbook: "LimpetStoreDamaged",
		Do: "Check the disk for errors. Then stop the server or its hosts, and run limpet restore, which keeps all readable rooms, and takes the others from the backup."})
	RecordsUnreadable = condition(byHosts, api.Warning, "records_unreadable", Condition{
		Title: "The checkpoint keys do not open some records: bans among them may not apply", Runbook: "LimpetRecordsUnreadable",
		Do: "Put the earlier key back as line two of --checkpoint-keys-file, or set --insecure-accept-unsealed if there was none. " +
			"Then restart the hosts."})
	SyncFails = condition(byHosts, api.Warning, "sync_fails", Condition{
		Title: "The disk has failed to sync: nothing is confirmed while that lasts", Runbook: "LimpetStoreDamaged",
		Do: "Check the kernel's log and the disk's free space. If the disk has errors, back up the store and replace the disk."})
	StoreSilent = condition(byHosts, api.Critical, "store_silent", Condition{
		Title: "The store is unreachable: rooms are not saved, and no new ones start", Runbook: "LimpetStoreDoesNotAnswer",
		Status: "no store", causes: []*Condition{StoreSlow}, symptomOf: []*Condition{StoreDamaged},
		Do: "Restore Redis, or the network between it and the hosts." + keepHosts,
		doLocal: "Check the disk of the data directory, and whether another program has locked limpet.db. A host that hangs " +
			"may have: kill that one, but keep the others running."})
	ClaimsRejected = condition(byHosts, api.Critical, "claims_rejected", Condition{
		Title: "The store rejects claims: no rooms start", Runbook: "LimpetClaimsRejected", Status: "not ready",
		causes: []*Condition{StoreFull, StoreRefuses}, symptomOf: []*Condition{StoreDamaged},
		Do: "Fix the error that the store reports. The hosts notice that within seconds, without a restart."})
	RemindersRejected = condition(byHosts, api.Critical, "reminders_rejected", Condition{
		Title: "The store rejects reminders: rooms with alarms, tasks or messages stall", Runbook: "LimpetClaimsRejected",
		Status: "not saving", causes: []*Condition{StoreFull, StoreRefuses, StoreSilent}, symptomOf: []*Condition{StoreDamaged}, lasts: 3,
		Do: "Fix the error that the store reports. The hosts retry by themselves."})
	StoresDiffer = condition(byHosts, api.Critical, "stores_differ", Condition{
		Title: "Hosts use different stores: a room can run twice (split brain)", Runbook: "LimpetStoresDiffer",
		Status: "other store",
		Do:     "Compare the hosts' --redis or --data, and what those names resolve to. Restart the misconfigured hosts."})
	StoreAwaitsRestore = condition(byHosts, api.Critical, "store_awaits_restore", Condition{
		Title: "The store lacks confirmed writes: the rooms concerned wait for a restore, and live rooms play on", Runbook: "LimpetStoreAwaitsRestore",
		Do: "Leave the hosts running, and run limpet restore where a host runs. " +
			"If no backup helps, run limpet accept-loss.",
		doLocal: "Stop the server or its hosts. If the details name a file that you still have, put it back, which loses nothing. Otherwise " +
			"run limpet restore. Then start them again. If neither helps, run limpet accept-loss."})
	StoreShared = condition(byHosts, api.Critical, "store_shared", Condition{
		Title: "Another cluster uses the same store: each changes the other's rooms", Runbook: "LimpetSecondServer",
		Do: "Stop the cluster to which the data does not belong, and add another prefix=NAME to its --redis URL."})
	StoreVolatile = condition(byHosts, api.Critical, "store_volatile", Condition{
		Title: "Redis does not keep every write: its crash would lose confirmed data", Runbook: "LimpetStoreVolatile",
		Do: "Put appendonly yes and appendfsync always into its configuration. Then restart it if it is empty, and otherwise set both with " +
			"redis-cli config set. If it is durable in another way, add assume_durable=true to the hosts' --redis URL."})
	StoreLostData = condition(byHosts, api.Critical, "store_lost_data", Condition{
		Title: "The store lost data: live rooms are saved again, others may have rolled back", Runbook: "LimpetStoreLostData",
		Counts: "times", causes: []*Condition{StoreAwaitsRestore},
		Do: "Check that Redis persistence is on, and why it restarted or failed over. Rooms that were not live are as " +
			"in its last snapshot.",
		doLocal: "Find out what has replaced limpet.db. Rooms that were not live are as in the new file."})
	KindWithoutHost = condition(byView, api.Critical, "kind_without_host", Condition{
		Title: "No host accepts new rooms of some kinds", Runbook: "LimpetNoHost", symptomOf: []*Condition{BuildRefused},
		Do:       "Start another host that serves them, or cancel a drain (limpet drain HOST --cancel).",
		doServed: "Cancel any drain (limpet drain HOST --cancel). If a new build lacks those kinds, go back with limpet rollout --undo."})
)

// Problems of individual nodes.
var (
	NodeSilent = condition(byComparison, api.Critical, "node_silent", Condition{
		Title: "Nodes are not responding", Runbook: "LimpetNodeDown", Status: "no answer",
		Do:       "Check the process on its machine, and restart it if it hangs. Other nodes take over its rooms and players.",
		doServed: serveRestarts})
	NoLease = condition(byHosts, api.Critical, "no_lease", Condition{
		Title: "Hosts have no lease in the store: their rooms are paused", Runbook: "LimpetHostWithoutLease",
		Status: "no lease", causes: []*Condition{StoreFull, StoreRefuses, StoreSilent}, lasts: 3,
		Do: "Check the CPU load of their machines, and the network between them and the store."})
	CertificateNotIssued = condition(byGateways, api.Critical, "certificate_not_issued", Condition{
		Title: "Gateways cannot obtain or renew certificates", Runbook: "LimpetCertificateExpires", Status: "certificate",
		Do: "Fix the cause in the details. The gateways retry with growing delays, and immediately when they start."})
	CertificateExpired = condition(byAll, api.Critical, "certificate_expired", Condition{
		Title: "Certificates have expired: connections are rejected", Runbook: "LimpetCertificateExpired",
		Status: "certificate",
		Do:     "Replace the files. The nodes reload them automatically."})
	GoroutinesLeak = condition(byAll, api.Warning, "goroutines_leak", Condition{
		Title: "Goroutines are leaking", Runbook: "LimpetMemoryGrows", Status: "leaking",
		diagnosed: true, byBuild: true,
		Do: "The first stack in the node's /debug/pprof/goroutine?debug=1 shows where they wait, and which room started " +
			"them. Restarting the node buys time."})
	MemoryGrowing = condition(byAll, api.Warning, "memory_growing", Condition{
		Title: "Memory keeps growing, although the load does not", Runbook: "LimpetMemoryGrows", Status: "memory grows",
		symptomOf: []*Condition{GoroutinesLeak},
		diagnosed: true, byBuild: true,
		Do: "The node's /debug/pprof/heap shows what holds the memory, and limpet query 'room, state order by state desc' " +
			"the largest rooms. Restarting the node buys time."})
	ShortOfResources = condition(byAll, api.Critical, "short_of_resources", Condition{
		Title: "Nodes are low on memory or file descriptors, and reject players", Runbook: "LimpetShortOfResources",
		Status: "full", byBuild: true, symptomOf: []*Condition{MemoryGrowing},
		Do: "Unless memory keeps growing, add a node. If only one is affected, check what else runs on its machine."})
	NodeLost = condition(byView, api.Warning, "node_lost", Condition{
		Title: "Nodes are lost: they hang or are unreachable", Runbook: "LimpetNodeDown", Status: "lost",
		Do: "Check that the machine and the process are up, and restart the process if it hangs. Other nodes take over " +
			"its rooms and players.",
		doServed: serveRestarts})
	NodeDied = condition(byView, api.Warning, "node_died", Condition{
		Title: "Nodes crashed and have not restarted", Runbook: "LimpetNodeDown", Status: "died",
		Do:       "Restart them; the last lines of their logs show why they exited. Other nodes take over their rooms and players.",
		doServed: serveRestarts})
)

const findCostly = "limpet query 'room, cpu, code, tick, state order by cpu desc' lists the costliest rooms"

// Lag and its causes. They are critical if a room with players is unplayable.
var (
	CodeSlow = condition(byHosts, api.Warning, "code_slow", Condition{
		Title: "The game's code is too slow", Runbook: "LimpetCodeSlow", Status: "slow code",
		diagnosed: true, byBuild: true, lasts: lagLasts,
		Do: findCostly + ". On the host, /debug/pprof/profile shows where they compute, and " +
			"/debug/pprof/goroutine?debug=1 where they wait. More hosts do not help."})
	StateLarge = condition(byHosts, api.Warning, "state_large", Condition{
		Title: "Encoding and sending rooms' state takes too long", Runbook: "LimpetCodeSlow", Status: "large state",
		diagnosed: true, byBuild: true, lasts: lagLasts,
		Do: findCostly + ". Share or save less state, or less often. More hosts do not help."})
	HostBusy = condition(byHosts, api.Warning, "host_busy", Condition{
		Title: "Hosts are short of CPU", Runbook: "LimpetHostBusy", Status: "busy",
		symptomOf: []*Condition{ShortOfResources}, // near its limit, a process collects garbage all the time
		diagnosed: true, byBuild: true, lasts: lagLasts,
		Do: "Start another host and run limpet rebalance. If a host does not get its cores, check its CPU limit and " +
			"what else runs on its machine.",
		doServed: "Check what else runs on the machine. Then give it more cores, or make the game cheaper: limpet ps lists what each kind costs."})
	RoomsLate = condition(byHosts, api.Warning, "rooms_late", Condition{
		Title: "Rooms are lagging", Runbook: "LimpetRoomsLate", Status: "late", Counts: "players",
		diagnosed: true, byBuild: true, lasts: lagLasts, symptomOf: []*Condition{CodeSlow, StateLarge, HostBusy, StoreSlow},
		Do: "Fix any problems listed above this one. Otherwise, limpet query 'room, host, lateness, cpu order by " +
			"lateness desc' shows which rooms lag."})
	RoomHot = condition(byHosts, api.Warning, "room_hot", Condition{
		Title: "Rooms are unusually costly, but keep up so far", Runbook: "LimpetCodeSlow",
		diagnosed: true, byBuild: true, lasts: lagLasts,
		Do: findCostly + ", and the host's /debug/pprof/profile labels its samples by room."})
)

// lagLasts is longer than one stall affects a room's recent cost.
const lagLasts = 15

// Problems that players notice.
var (
	RoomsFailing = condition(byHosts, api.Warning, "rooms_failing", Condition{
		Title: "The game's code has panicked, hung or overfilled a room in the last two minutes", Runbook: "LimpetRoomsFail", Counts: "times",
		Status: "rooms fail", diagnosed: true, byBuild: true,
		Do: "limpet history names the rooms, the panics and their senders, and the hosts' logs have the stacks. If somebody " +
			"causes them on purpose, run limpet ban USER."})
	HandlersFail = condition(byHosts, api.Warning, "handlers_fail", Condition{
		Title: "The game's handlers are failing", Runbook: "LimpetHandlersFail", Counts: "calls", Status: "handlers fail",
		diagnosed: true, byBuild: true, lasts: 10,
		Do: "Fix the cause that the error names, such as a service that is down or a setting that is missing. If it is an " +
			"ordinary rejection, return rooms.Refuse instead."})
	RoutesFail = condition(byHosts, api.Warning, "routes_fail", Condition{
		Title: "HTTP routes of the game fail for most requests", Runbook: "LimpetRoutesFail", symptomOf: []*Condition{HandlersFail},
		Do: "Fix the cause in the details. If sign-ins fail, check the client ID, the secret and the redirect URL at the provider."})
	InputsUndecodable = condition(byHosts, api.Hint, "inputs_undecodable", Condition{ // a warning if many players send them
		Title: "Players send inputs or requests that do not fit the game's types", Runbook: "LimpetHandlersFail",
		diagnosed: true, byBuild: true,
		Do: "Their clients are probably outdated. Keep the old types and fields until those are gone, or make the players update."})
	HandlerErrors = condition(byHosts, api.Hint, "handler_errors", Condition{
		Title: "The game's handlers have returned errors in the last minute", Runbook: "LimpetHandlersFail", Counts: "calls",
		Do: "Players do not see these texts. For an ordinary rejection, return rooms.Refuse, which is not counted."})
	KeysMissing = condition(byGateways, api.Critical, "keys_missing", Condition{
		Title: "Players cannot log in: gateways have no keys to verify their tokens", Runbook: "LimpetKeysMissing",
		Status: "no keys",
		Do:     "Check that the --auth-jwks URL responds. The gateways retry it every second."})
	LoginsRefused = condition(byGateways, api.Critical, "logins_refused", Condition{
		Title: "Players cannot log in: their tokens are rejected", Runbook: "LimpetLoginsRefused", Counts: "logins",
		Status: "logins fail",
		Do: "Compare the gateways' keys (--auth-keys, --auth-jwks) with those that sign players' tokens. The " +
			"gateways' logs show why a token is rejected."})
	RoomsFrozen = condition(byHosts, api.Critical, "journals_frozen", Condition{
		Title: "Rooms are paused: their journals cannot be written to the store", Runbook: "LimpetJournalFrozen", Counts: "rooms",
		symptomOf: []*Condition{StoreSlow},
		causes:    []*Condition{StoreFull, StoreRefuses, StoreSilent, RemindersRejected},
		Do:        "Check whether the store is slow: limpet_journal_append_seconds."})
	RoomsUnsaved = condition(byHosts, api.Critical, "rooms_unsaved", Condition{
		Title: "Rooms have not been saved for a long time", Runbook: "LimpetUnsavedChangesOld",
		causes: []*Condition{StoreFull, StoreRefuses, StoreSilent},
		lasts:  5, // gives a host that was paused time to save them, or to find that they have failed over
		Do:     "List them with limpet query 'room, host, unsaved where unsaved > 20s'. Do not restart their hosts."})
	RoomsStuck = condition(byHosts, api.Critical, "rooms_stuck", Condition{
		Title: "Calls into the game's code are hanging", Runbook: "LimpetRoomStuck", Status: "stuck", Counts: "calls",
		byBuild: true,
		Do:      "Restart the host; its other rooms migrate first. Its log names the rooms."})
	KindQuarantined = condition(byHosts, api.Warning, "kind_quarantined", Condition{
		Title: "Hosts start no rooms of a kind, because several of them keep hanging", Runbook: "LimpetRoomsFail",
		Status: RoomsFailing.Status, byBuild: true, symptomOf: []*Condition{RoomsFailing},
		Do: "limpet history shows the failures. The quarantine ends with another build, or after ten minutes."})
	RoomsBroken = condition(byHosts, api.Critical, "rooms_broken", Condition{
		Title: "Players request rooms that cannot run", Runbook: "LimpetRoomsBroken", Counts: "rooms",
		byBuild: true, symptomOf: []*Condition{RoomsFailing, KindQuarantined, StoreDamaged, StoreAwaitsRestore},
		Do: "The list of broken rooms shows why. If stored data is damaged, restore the room from an earlier backup. " +
			"If an upgrade caused it, roll back. As a last resort, limpet set-aside KIND/ROOM archives a room so that it starts from scratch."})
)

const raiseLimit = "As a stopgap, raise --checkpoint-bytes on all hosts."

// Problems that are not urgent, or that explain others.
var (
	StoreFilling = condition(byHosts, api.Warning, "store_filling", Condition{
		Title: "The store is nearly full", Runbook: "LimpetStoreFills", causes: []*Condition{StoreFull},
		Do:      "Use limpet saved to see what fills it and to remove long-unused rooms, or give it more memory.",
		doLocal: "Free space on the disk of the data directory. limpet saved shows what fills the store, and removes long-unused rooms."})
	ReplicationAsync = condition(byHosts, api.Warning, "replication_async", Condition{
		Title:   "Writes do not wait for a Redis replica: a Redis failover can lose confirmed data",
		Runbook: "LimpetReplicationAsync", causes: []*Condition{StoreVolatile},
		Do: "Check the replica and its link (redis-cli info replication). Writes wait for it again as soon as it answers WAIT."})
	StoreRestored = condition(byHosts, api.Hint, "store_restored", Condition{
		Title: "The store was restored: each room has its own state or the backup's, whichever is later", Runbook: "LimpetStoreAwaitsRestore",
		Do: "Find out why the store lost its data. A trade between a live and a restored room may be doubled or lost."})
	StoreRolledBack = condition(byHosts, api.Warning, "store_rolled_back", Condition{
		Title: "The store rolled back by a few seconds: hosts have repeated their writes", Runbook: "LimpetStoreLostData",
		Counts: "times", causes: []*Condition{StoreLostData},
		Do: "Find out why Redis restarted or failed over. Nothing is lost unless a host stopped or was partitioned at " +
			"the same time.",
		doLocal: "Find out what has changed limpet.db."})
	CheckpointsDamaged = condition(byHosts, api.Warning, "checkpoints_damaged", Condition{
		Title: "Damaged checkpoints were archived: rooms rolled back to earlier ones", Runbook: "LimpetCheckpointsDamaged",
		Counts: "times",
		Do:     "The hosts' logs name the rooms. Check the store's disk for errors."})
	HostsFull = condition(byHosts, api.Warning, "hosts_full", Condition{
		Title: "Hosts are full", Runbook: "LimpetNodeFull", Status: "full", Counts: "rooms",
		Do:       "Start another host, or raise --max-rooms if memory and CPU allow.",
		doServed: "Raise --hosts, or the variable LIMPET_MAX_ROOMS, if memory and CPU allow."})
	CPUFull = condition(byGateways, api.Warning, "cpu_full", Condition{
		Title: "The CPU is at its limit: new players wait, and get in as places become free", Runbook: "LimpetCPUFull",
		Status: "full",
		Do: "Those who play are not affected. To admit more, use more cores or machines, or make the game cheaper: " +
			"limpet ps lists what each kind costs."})
	GatewaysFull = condition(byGateways, api.Warning, "gateways_full", Condition{
		Title: "Gateways are full", Runbook: "LimpetNodeFull", Status: "full",
		Do:       "Start another gateway, or raise --max-connections if memory and CPU allow.",
		doServed: "Raise --max-connections if memory and CPU allow."})
	AddressLimited = condition(byGateways, api.Warning, "address_limited", Condition{
		Title: "Players are rejected because their address is at a limit", Runbook: "LimpetAddressLimited", Counts: "attempts",
		Do: "The gateway's log names the address and the flag. Raise that if the address is a school or a venue; if it is a proxy, " +
			"add it to --trusted-proxies."})
	KindUnknown = condition(byGateways, api.Hint, "kind_unknown", Condition{
		Title: "Players ask for kinds that no host serves", Runbook: "LimpetNoHost",
		Do: "If the game uses them, start hosts with its program, or correct the name in its page; limpet ps lists each " +
			"host's kinds. Any client can cause this hint, which ends a minute after the last request."})
	HostsCrashed = condition(byGateways, api.Hint, "hosts_crashed", Condition{
		Title: "Hosts have crashed and restarted in the last 10 minutes", Runbook: "LimpetNodeDown",
		Do: "Their logs show why."})
	KindsDown = condition(byHosts, api.Warning, "kinds_down", Condition{
		Title: "Isolated kinds are down on some hosts", Runbook: "LimpetKindDown", Status: "kinds down",
		byBuild: true,
		lasts:   5,
		Do:      "The list of isolated kinds shows why they crashed; the host's log has details."})
	DrainFails = condition(byHosts, api.Warning, "drain_fails", Condition{
		Title: "A drain failed: rooms remain, and the host accepts no new ones", Runbook: "LimpetDrainLasts",
		Status: "drain failed", Counts: "rooms",
		Do: "limpet drain HOST --watch resumes it and shows what blocks it; --cancel cancels it."})
	DrainLasts = condition(byHosts, api.Warning, "drain_lasts", Condition{
		Title: "A drain was left on: the host accepts no new rooms", Runbook: "LimpetDrainLasts",
		lasts: 15 * 60,
		Do:    "Return the host to service with limpet drain HOST --cancel, or stop it."})
	StateGrowing = condition(byHosts, api.Warning, "state_growing", Condition{
		Title: "Rooms' state keeps growing toward the size limit, at which saving stops", Runbook: "LimpetCheckpointsRefused",
		Counts: "rooms", diagnosed: true, byBuild: true,
		Do: "limpet data export KIND/ROOM shows what grows. Limit that in the game. " + raiseLimit})
	StateNearLimit = condition(byHosts, api.Warning, "state_near_limit", Condition{
		Title: "Rooms' state is near the size limit, at which saving stops", Runbook: "LimpetCheckpointsRefused",
		Counts: "rooms", diagnosed: true,
		Do: "limpet data export KIND/ROOM shows what is large. Save less, or split the room. " + raiseLimit})
	StateOverLimit = condition(byHosts, api.Warning, "state_over_limit", Condition{
		Title: "Rooms' state is over the size limit, so they cannot be saved", Runbook: "LimpetCheckpointsRefused",
		Counts: "rooms", diagnosed: true, byBuild: true,
		Do: "limpet data export KIND/ROOM shows what is large. Save less, or split the room. " + raiseLimit})
	CheckpointsRefused = condition(byHosts, api.Warning, "checkpoints_refused", Condition{
		Title: "Rooms cannot be checkpointed", Runbook: "LimpetCheckpointsRefused", Counts: "checkpoints",
		byBuild: true, symptomOf: []*Condition{StateGrowing, StateNearLimit, StateOverLimit},
		Do: "The host's log names the rooms and the cause, usually their size. " + raiseLimit})
	DataLost = condition(byHosts, api.Warning, "data_lost", Condition{
		Title: "Rooms have lost stored data: their copies are kept for 7 days", Runbook: "LimpetDataLost",
		Status: "loses data", Counts: "rooms", byBuild: true,
		Do: "A rollback is expected to lose the newer build's fields. To get the data back, return to a build that has a place for it, or " +
			"deploy a fix. Then find the change with limpet data changes, and run limpet data restore KIND --before ID --field NAME."})
	OriginalsKept = condition(byHosts, api.Hint, "originals_kept", Condition{
		Title: "The store has copies of rooms that lost data in the last 7 days", Runbook: "LimpetDataLost",
		Counts: "rooms", causes: []*Condition{DataLost},
		Do: "If you need that data and have not restored it yet, find the deploy with limpet data changes, and run " +
			"limpet data restore KIND --before ID --field NAME. This hint ends when the copies expire."})
	CallsFailed = condition(byHosts, api.Warning, "calls_failed", Condition{
		Title: "Timers, replies, results or messages have failed, and wait for a retry", Runbook: "LimpetCallsFailed", Counts: "rooms", byBuild: true,
		Do: "limpet failed KIND/ROOM lists, retries and discards them. If one waits for a build that can read it, deploy one with the " +
			"field or type that it names. A message waits for you. For the others, the host's log has the stack. Deploy a fix or roll back: " +
			"the next build retries them."})
	DeletionOverdue = condition(byHosts, api.Warning, "deletion_overdue", Condition{
		Title: "The deletion of a user does not finish",
		Do: "Hosts keep retrying it. Repair or close the room that it names, bring back the node, or finish the rollout. " +
			"limpet data delete-user USER shows what it waits for."})
	TimersSpin = condition(byHosts, api.Warning, "timers_spin", Condition{
		Title: "A timer keeps setting itself in the past", Runbook: "LimpetTimersSpin", Counts: "rooms", byBuild: true,
		Do: "The room's timers are slowed down. Fix the time that its Timer passes to SetTimer or SetAlarm."})
	TasksFail = condition(byHosts, api.Warning, "tasks_fail", Condition{
		Title: "Tasks are failing: a service that rooms call is down", Runbook: "LimpetTasksDoNotWork", Counts: "tries",
		byBuild: true,
		Do:      "The hosts' logs show the service's errors. Tasks are retried for up to a day."})
	MessagesStalled = condition(byHosts, api.Warning, "messages_stalled", Condition{
		Title: "Messages between rooms are stalled", Runbook: "LimpetMessagesStalled",
		causes: []*Condition{StoreFull, StoreRefuses, StoreSilent}, lasts: 10,
		Do: "limpet query 'room, outbox, stalled, stall where stalled > 30s' shows which rooms they wait for, and why."})
	KeysOld = condition(byAll, api.Warning, "keys_old", Condition{
		Title: "New keys cannot be loaded: the previous ones stay in use", Runbook: "LimpetKeysNotLoaded", Status: "old keys",
		Do: "The nodes' logs show why. Fix the key file or URL before the previous keys expire."})
	SecretsDiffer = condition(byComparison, api.Warning, "secrets_differ", Condition{
		Title: "Nodes have different secrets: broken links cannot reconnect", Runbook: "LimpetKeysNotLoaded",
		Do: "limpet keys shows which node has which secret. Give all nodes the same file."})
	CertificateExpires = condition(byAll, api.Warning, "certificate_expires", Condition{
		Title: "Certificates expire soon", Runbook: "LimpetCertificateExpires", Status: "certificate",
		Do: "Renew them and replace the files. The nodes reload them automatically."})
	ClockOff = condition(byAll, api.Warning, "clock_off", Condition{
		Title: "Clocks differ from the store's", Runbook: "LimpetClockOff", Status: "clock off",
		lasts: 5, // a process that was paused first reads stale heartbeats, and the stale time in them
		Do: "Check that NTP runs on the machine (timedatectl). If all nodes have the same offset, the store's clock " +
			"is wrong."})
	ViewsDiffer = condition(byComparison, api.Warning, "views_differ", Condition{
		Title: "Nodes see different hosts: gossip is blocked between some of them", Runbook: "LimpetViewsDisagree",
		Do: "Allow gossip between all nodes, UDP and TCP, in both directions."})
	ReleasesApart = condition(byAll, api.Warning, "releases_apart", Condition{
		Title: "Nodes run releases of Limpet that are not meant to work together", Runbook: "LimpetBuildsDiffer",
		Do:       "Stop the nodes of one of those releases, or give them the release in between. Upgrade one release at a time.",
		doServed: "Restart the server with the build that it should run."})
	RolloutInterrupted = condition(byComparison, api.Warning, "rollout_interrupted", Condition{
		Title: "A rollout was interrupted", Runbook: "LimpetBuildsDiffer",
		Do: "Finish it with limpet rollout, or take it back with limpet rollout --undo. If it was a rollback, repeat that."})
	BuildsDiffer = condition(byComparison, api.Warning, "builds_differ", Condition{
		Title: "Nodes run different builds", Runbook: "LimpetBuildsDiffer",
		Do: "Install one build on every machine and run limpet rollout, or go back with limpet rollout --undo. On Kubernetes, " +
			"wait for the update to end, or run helm rollback.",
		doServed: "Deploy a build with limpet rollout, or go back with limpet rollout --undo."})
	RolloutRunning = condition(byComparison, api.Hint, "rollout_running", Condition{
		Title: "A rollout is running", Runbook: "LimpetBuildsDiffer",
		Do: "Wait for it to end. Until then, other rollouts and restarts in place are refused."})
	NotReady = condition(byAll, api.Warning, "not_ready", Condition{
		Title: "Nodes are not ready", Runbook: "LimpetNotReady", Status: "not ready", lasts: 10,
		Do: "Check the reasons that they report, and their logs."})
	Maintenance = condition(byView, api.Warning, "maintenance", Condition{
		Title: "Maintenance is on: no new players can join",
		Do:    "End it with limpet maintenance off."})
	Other = condition(byAll, api.Warning, "other", Condition{
		Title: "Nodes report other warnings",
		Do:    "Check the details, and the nodes' logs."})
)

// NotDeployed is reported by the gateway of serve.
var NotDeployed = condition(byGateways, api.Warning, "not_deployed", Condition{
	Title: "The server has started with an earlier build", Runbook: "LimpetNotDeployed",
	Do: "Players do not have the latest build. Deploy a fix, or do as the details say."})

// Problems that gateways see when hosts have one.
var (
	keepPlayersOut = []*Condition{NoHost, StoreFull, StoreRefuses, StoreSlow, StoreSilent, ClaimsRejected, KindWithoutHost,
		NodeSilent, NoLease, ShortOfResources, NodeLost, NodeDied, CodeSlow, HostBusy, RoomsFailing, RoomsStuck, RoomsBroken,
		HostsFull, KindsDown, KindQuarantined}

	PlayersWithoutRoom = condition(byGateways, api.Critical, "players_without_room", Condition{
		Title: "Players are waiting for their room", Runbook: "LimpetPlayersWithoutRoom", Counts: "players",
		symptomOf: keepPlayersOut,
		Do:        "Fix any problems listed above this one. Otherwise, limpet room KIND/ROOM shows why no host runs a room."})
	JoinsFail = condition(byGateways, api.Critical, "joins_fail", Condition{
		Title: "Players cannot join rooms", Runbook: "LimpetJoinsFail", Counts: "joins",
		symptomOf: keepPlayersOut,
		Do:        "Fix any problems listed above this one. Otherwise, the gateways' logs show the cause."})
)

// On returns the condition as a problem of the named node, or of the whole cluster if node is empty.
func (c *Condition) On(node, detail string) api.Problem {
	p := api.Problem{Code: c.Code, Severity: c.Severity, Title: c.Title, Nodes: []string{}, Detail: detail, Do: c.Do,
		Runbook: c.Runbook, Counts: c.Counts}
	if node != "" {
		p.Nodes = append(p.Nodes, node)
	}
	return p
}
