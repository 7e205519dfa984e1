package health

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// This file decides which problems wake somebody. The webhook asks it, and the Prometheus rules are generated from it.

// A situation is a reason to wake somebody.
type situation string

// The seventh situation is that nobody is watching, which only something outside the cluster can notice.
const (
	cannotPlay   situation = "players cannot play"
	notSaving    situation = "nothing is saved"
	losingData   situation = "data is being lost"
	gameBroken   situation = "the game is broken"
	mostLag      situation = "most players lag"
	failingAhead situation = "it will fail before morning"
)

// How long a problem must last before it wakes somebody.
const (
	// pastFailover is longer than a failover or a restart takes.
	pastFailover = 30 * time.Second
	// pastBurst is for conditions that count recent events, so that one burst of them is not enough.
	pastBurst = Aftermath + pastFailover
	// pastRush is for conditions that often end by themselves.
	pastRush = 5 * time.Minute
	// pastRetries lets a failed backup be retried.
	pastRetries = 10 * time.Minute
)

// An alarm is a group of conditions that wake somebody. They have the same Runbook, which labels their page in
// Prometheus. A diagnosed condition counts only while it is critical.
type alarm struct {
	situation  situation
	after      time.Duration
	conditions []*Condition
}

var alarms = []alarm{
	{cannotPlay, pastFailover, []*Condition{NoHost, NoGateway, KindWithoutHost}},
	{cannotPlay, pastFailover, []*Condition{PlayersWithoutRoom}},
	{cannotPlay, pastBurst, []*Condition{JoinsFail}},
	{cannotPlay, pastBurst, []*Condition{LoginsRefused}},
	{cannotPlay, pastFailover, []*Condition{KeysMissing}},
	{cannotPlay, pastFailover, []*Condition{CertificateExpired}},
	{cannotPlay, time.Minute, []*Condition{CPUFull}},

	{notSaving, pastFailover, []*Condition{StoreFull, StoreRefuses, StoreSilent}},
	{notSaving, pastFailover, []*Condition{ClaimsRejected, RemindersRejected}},
	{notSaving, pastFailover, []*Condition{NoLease}},
	{notSaving, pastFailover, []*Condition{RoomsUnsaved}},
	{notSaving, pastFailover, []*Condition{RoomsFrozen}},
	{notSaving, pastBurst, []*Condition{CheckpointsRefused}},

	{losingData, pastFailover, []*Condition{StoreLostData}},
	{losingData, pastFailover, []*Condition{StoreAwaitsRestore}},
	{losingData, pastFailover, []*Condition{DataLost}},
	{losingData, pastFailover, []*Condition{StoreDamaged, SyncFails}},
	{losingData, pastFailover, []*Condition{StoresDiffer}},
	{losingData, time.Minute, []*Condition{SecondServer, StoreShared}},

	{gameBroken, pastFailover, []*Condition{HandlersFail}},
	{gameBroken, pastFailover, []*Condition{RoomsBroken}},

	{mostLag, pastRush, []*Condition{CodeSlow, StateLarge}},
	{mostLag, pastRush, []*Condition{HostBusy}},
	{mostLag, pastRush, []*Condition{StoreSlow}},
	{mostLag, pastRush, []*Condition{RoomsStuck}},

	{failingAhead, time.Minute, []*Condition{ShortOfResources}},
	{failingAhead, pastFailover, []*Condition{MemoryGrowing}},
	{failingAhead, pastRush, []*Condition{StoreFilling}},
	{failingAhead, pastRush, []*Condition{CertificateExpires, CertificateNotIssued}},
	{failingAhead, pastRetries, []*Condition{BackupsFail, BackupCheckFails, BucketTaken, BucketOfOtherStore}},
}

// needsMajority reports whether a condition wakes somebody only while most players lag. These are the causes of RoomsLate
// for which hosts count the players.
func (c *Condition) needsMajority() bool { return c == CodeSlow || c == StateLarge || c == HostBusy }

// Wakes reports whether a problem of a verdict is a reason to wake somebody, and how long it must last for that.
func Wakes(verdict *api.Health, p api.Problem) (after time.Duration, wakes bool) {
	c := conditionOf(p.Code)
	if c == nil { // of a later release
		return pastFailover, p.Severity == api.Critical
	}
	at := slices.IndexFunc(alarms, func(a alarm) bool { return slices.Contains(a.conditions, c) })
	switch {
	case at < 0, c.diagnosed && p.Severity != api.Critical:
		return 0, false
	case c.needsMajority() && !slices.ContainsFunc(verdict.Problems, isLagOfMost):
		return 0, false
	}
	return alarms[at].after, true
}

func isLagOfMost(p api.Problem) bool { return p.Code == RoomsLate.Code && 2*p.Count > p.Of }
