package api

// Server describes the builds and the backups of serve.
type Server struct {
	Build    string   `json:"build"`
	BuildID  string   `json:"build_id"`           // builds may share a version
	Previous string   `json:"previous,omitempty"` // the build to which a rollback returns, if one is kept
	Rollback Rollback `json:"rollback,omitzero"`  // the latest that the API has started
	// Reloading is set during a deploy or a rollback. Build and Previous change only near its end.
	Reloading bool `json:"reloading,omitempty"`
	// NotDeployed says why the server has started with another build than its executable. A reload that succeeds clears it.
	NotDeployed string `json:"not_deployed,omitempty"`
	// DataTemporary says what will be lost with the server's container or in a reboot, if anything.
	DataTemporary string `json:"data_temporary,omitempty"`
	// SecondServer describes another serve that is using the same Redis, if there is one.
	SecondServer string `json:"second_server,omitempty"`

	Data    string  `json:"data"` // the data directory
	Backups Backups `json:"backups"`
}

// Rollback is the progress of a return to the previous build.
type Rollback struct {
	Running bool   `json:"running"`
	Text    string `json:"text,omitempty"` // the latest step
	Error   string `json:"error,omitempty"`
}

// RollbackOrder starts a rollback, unless another build runs by now.
type RollbackOrder struct {
	BuildID string `json:"build_id"`
}

// ServerOrder is a gateway's request to serve. Without any field, it only asks for the status.
type ServerOrder struct {
	CheckBackup bool           `json:"check_backup,omitempty"`
	RollBack    *RollbackOrder `json:"roll_back,omitempty"`
}

// ServerResponse answers a ServerOrder.
type ServerResponse struct {
	Server
	Error string `json:"error,omitempty"`
}
