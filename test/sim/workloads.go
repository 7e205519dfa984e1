package sim

import (
	"context"
	"slices"

	"github.com/limpet-games/limpet/rooms"
)

// A workload uses the cluster as a game would, and checks what it sees.
type workload interface {
	// kinds returns the kinds of rooms that a host's process serves for it.
	kinds(*process) []rooms.Kind
	// run plays until ctx is done. By then all faults have ended, and it makes its final checks.
	run(ctx context.Context, r random)
}

// A deployer is a workload about deploys. A third of its run's rounds are rollouts, whichever faults the run has.
type deployer interface{ needsRollouts() }

func isDeployer(w workload) bool {
	_, is := w.(deployer)
	return is
}

type workloadKind struct {
	name string
	new  func(*simulation, random) workload
}

var workloadKinds = []workloadKind{
	{"inputs", newInputs},
	{"registers", newRegisters},
	{"transfers", newTransfers},
	{"tasks", newTasks},
	{"state", newSharedState},
	{"timers", newTimers},
	{"retention", newRetention},
	{"bans", newBans},
	{"creation", newCreation},
	{"ticks", newTicks},
	{"tabs", newTabs},
	{"panics", newPanics},
	{"routes", newHTTPRoutes},
	{"coins", newPayments},
	{"alarms", newAlarms},
	{"users", newUserRooms},
	{"admission", newAdmission},
	{"parties", newParties},
	{"lag", newLag},
	{"queue", newQueueing},
	{"spectators", newSpectators},
	{"operator", newOperator},
	{"deploys", newDeploys},
	{"bugs", newBugs},
	{"renames", newRenames},
	{"overload", newOverload},
	{"globals", newGlobals},
	{"boards", newBoards},
	{"imports", newImports},
	{"deletions", newDeletions},
	{"guests", newGuestMoves},
	{"restarts", newRestarts},
	{"lists", newLists},
	{"versions", newVersions},
	{"audiences", newAudiences},
	{"rejections", newRejections},
	{"repairs", newRepairs},
	{"updates", newUpdates},
	{"rules", newChangedRules},
	{"formats", newChangedFormats},
	{"alerts", newPager},
	{"lobbies", newLobbies},
	{"presence", newPresence},
	{"narrow", newNarrow},
	{"school", newSchool},
	{"seats", newSeats},
	{"paths", newPaths},
	{"hecklers", newHecklers},
	{"rollouts", newRollouts},
	{"accounts", newSignIns},
	{"honest", newHonestDay},
	{clusterBackupsName, newClusterBackups},
	{"canvas", newCanvas},
	{"defaults", newDefaults},
	{"worlds", newWorlds},
	{"forwards", newForwards},
	{"absences", newAbsences},
	{"tables", newTables},
}

// inEverySeed names the workloads that run beside those which a seed picks, so that every fault meets builds that differ.
var inEverySeed = []string{"rules", "formats"}

// maxKindBytes is what the names of a run's kinds may take of a host's 480 bytes of gossip metadata. The rest is for its
// addresses, build, load and client versions, and for the kind that a run on SQLite adds.
const maxKindBytes = 360

// fitOnAHost leaves out random workloads until one host can serve the kinds of the others.
func fitOnAHost(seed uint64, picked []workloadKind) []workloadKind {
	r := newRandom(seed, "fit")
	for kindBytes(seed, picked) > maxKindBytes {
		i := r.IntN(len(picked))
		picked = slices.Concat(picked[:i], picked[i+1:])
	}
	return picked
}

// kindBytes returns the size in gossip of the kinds of these workloads and of inEverySeed. Creating a workload changes
// its simulation, so it uses one that never starts.
func kindBytes(seed uint64, picked []workloadKind) (size int) {
	for _, k := range newSimulation(scenario{Seed: seed, Workloads: namesInRun(picked)}).kindsOf(new(process)) {
		size += 1 + len(k.Name)
	}
	return size
}

// namesInRun returns the names of the picked workloads, together with inEverySeed.
func namesInRun(picked []workloadKind) []string {
	names := slices.Clone(inEverySeed)
	for _, w := range picked {
		if !slices.Contains(names, w.name) {
			names = append(names, w.name)
		}
	}
	return names
}

// expectedCounts names what the fixed seeds must have done, because a simulation that has stopped doing something would pass.
var expectedCounts = []string{
	"inputs", "register operations", "transfers", "tasks", "states", "timers", "visits", "bans", "migrations", "fault points",
	"chained messages", "tabs", "late resumes", "panics", "routes", "room messages", "deferred responses", "alarms",
	"parties moved", "parties stayed", "repairs",
	"visits to own rooms", "intrusions", "admissions",
	"view times", "causes of lag", "spectated states", "spectated messages", "payments across builds", "failed calls",
	"lossy deploys", "joins below the capacity", "donations", "ranks", "guests moved",
	"lists", "watched lists", "incomplete lists", "states upgraded", "addressed messages", "petitions", "rejected inputs",
	"undone edits", "rooms brought back", "bazaars",
	"confirmed decisions", "shipments across builds",
	"sign-ins", "sign-outs", "deleted accounts", "moved logins", "lost responses of sign-ins",
	"forwarded requests", "client versions", "paths replaced in time",
	"lobbies", "followed rematches", "refused lobbies",
	"repeated joins", "reclaimed seats", "returns to seats", "panics of hecklers", "honest visits", "prizes", "worlds",
}
