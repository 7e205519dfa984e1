package api

// SecretsOrder runs one step of a key rotation on all nodes. Do is keyring.StepAdd, StepUse or StepDrop.
type SecretsOrder struct {
	Do string `json:"do"`
	ID string `json:"id,omitempty"` // the secret's ID; empty for StepAdd

	Force bool `json:"force,omitempty"` // drop the secret even if its resume tokens have not expired
}

// SecretsAnswer reports which secrets the nodes hold, after the step if there was one. If nodes are missing, the step
// can be repeated.
type SecretsAnswer struct {
	ID       string        `json:"id"` // the secret that the step applied to
	Nodes    []NodeSecrets `json:"nodes"`
	Asked    int           `json:"asked"`
	Answered int           `json:"answered"`
	Missing  []Unreached   `json:"missing"`
}

// NodeSecrets lists the IDs of the secrets that a node accepts, the active one first.
type NodeSecrets struct {
	Node    string   `json:"node"`
	Role    string   `json:"role"`
	Secrets []string `json:"secrets"`
}
