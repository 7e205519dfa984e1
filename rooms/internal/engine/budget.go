package engine

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/rooms/internal/save/saving"
)

// saturatedStore is the round trip from which the store counts as fully loaded. It is that of a SQLite writer without a rest.
const saturatedStore = 40 * time.Millisecond

// saveBudget is a host's saving.Budget. It follows the load of the CPUs or of the store, whichever is higher. The store's
// heartbeat updates it, and any goroutine may read it.
type saveBudget struct {
	bits atomic.Uint64
}

func newSaveBudget(cfg *Config) *saveBudget {
	b := new(saveBudget)
	b.set(saving.Full)
	factory{cfg.Metrics}.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "limpet_checkpoint_budget_ratio",
		Help: "Share of the checkpoints that no player waits for which this host can afford: 1 when idle, and 0.25 at full load.",
	}, func() float64 { return float64(b.get()) }))
	return b
}

func (b *saveBudget) get() saving.Budget { return saving.Budget(math.Float64frombits(b.bits.Load())) }

func (b *saveBudget) set(v saving.Budget) { b.bits.Store(math.Float64bits(float64(v))) }

// followLoad adjusts the budget and the pace of background work, given the store's usual round trip.
func (b *storeHeartbeat) followLoad(roundTrip time.Duration) {
	store := float64(roundTrip) / float64(saturatedStore)
	var cpu float64
	if b.cfg.CPULoad != nil {
		cpu = b.cfg.CPULoad()
	}
	b.budget.set(b.budget.get().Follow(max(cpu, store)))
	if b.table.members.Load() > 0 {
		b.cfg.Background.Follow(time.Now(), cpu)
	}
}
