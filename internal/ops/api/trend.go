package api

import "time"

// TrendsRequest selects the nodes of Trends.
type TrendsRequest struct {
	Node string `json:"node,omitempty"` // a name; empty for all
}

// Trends holds the last hour of some measurements, combined over the nodes that responded. A node keeps its samples in
// memory: they survive a handover, but not a crash or a restart.
type Trends struct {
	Start  time.Time         `json:"start"` // of the first value, by the cluster's clock
	Step   float64           `json:"step"`  // seconds between values
	Series map[string]Series `json:"series"`
	Reached
}

// Series is one measurement over time.
type Series struct {
	Values []*float64 `json:"values"` // oldest first; null where no node has a sample
	Nodes  []int      `json:"nodes"`  // for each value, the number of nodes that it covers
	Of     int        `json:"of"`     // the number of nodes that a complete value covers
}
