package api

// RolloutClaim is the right of one rollout or rollback to restart nodes. Its driver renews it by sending it again.
type RolloutClaim struct {
	ID string `json:"id"` // as in RestartOrder.Rollout
	// Term orders the claims of a cluster. A driver asks for the next one with 0.
	Term int    `json:"term"`
	By   string `json:"by,omitempty"` // where the driver runs, for people to read
	// Unfinished reports that nodes have been restarted, by this rollout or by one before it, and that none has reached its end since.
	Unfinished bool `json:"unfinished,omitempty"`
	Released   bool `json:"released,omitempty"`
	// IdleMS is the time since the last renewal. Only nodes set it.
	IdleMS int64 `json:"idle_ms,omitempty"`
}
