package save

import "time"

// Budget is the share of its optional checkpoints that a host can afford. A checkpoint is optional if no player waits for
// it, and no guarantee sets its time. A budget is between [Least] and [Full].
type Budget float64

// The range of budgets.
const (
	Full  Budget = 1
	Least Budget = 0.25
)

// The budget falls from Full to Least between these loads. It is Least before gateways begin to reject players.
const easyLoad, hardLoad = 0.4, 0.9

// recovery is the part of its range by which the budget can rise with one sample.
const recovery = 0.1

// Follow returns the budget after another sample of the host's load, which is 1 at its limit. The budget falls at once. It
// rises slowly, because the load is low partly due to the budget.
func (b Budget) Follow(load float64) Budget {
	strain := min(max((load-easyLoad)/(hardLoad-easyLoad), 0), 1)
	affordable := Full - Budget(strain)*(Full-Least)
	return min(affordable, b+recovery*(Full-Least))
}

// Stretch returns the time between optional checkpoints that would be d apart with the full budget.
func (b Budget) Stretch(d time.Duration) time.Duration { return time.Duration(float64(d) / float64(b)) }
