package datadir

// Builds is the content of BuildRecord: what a server must know about its builds even on another machine. It has their IDs.
type Builds struct {
	Current  string   `json:"current"`
	Rejected []string `json:"rolled_back,omitempty"` // and not deployed again; the latest is last
}
