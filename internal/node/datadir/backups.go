package datadir

import (
	"encoding/json"
	"time"
)

// Backups is the directory that gets the backups without --backup-to.
const Backups = "backups"

// The entries for remote backups.
const (
	BackupKey = Secrets + "/backup.key"
	BackupURL = Secrets + "/backup.url" // the destination of the last run, for other commands
	Remote    = "remote"                // the uploader's own files
)

// What a restore may leave.
const (
	Restoring        = "restoring"           // where it unpacks the backup
	RestoredSettings = "restored-settings"   // the defaults of serve and install
	RestoredBuild    = "restored-build"      // the backup's build, unless that is the executable which has restored it
	Unpacked         = "restoring-verified"  // what is left to move into place
	RestoreFailed    = "restore-failed"      // marks a directory without rooms whose restore has not succeeded
	EarlierSecrets   = "earlier-secrets"     // those of the backup that have been replaced since
	TestCopy         = Remote + "/test-copy" // marks a copy for testing
	RoomsInRedis     = "rooms-in-redis"      // marks the backup of a server on Redis
)

// BackupsRequest asks serve, on the control socket, for the status of its backups as JSON.
const BackupsRequest = "backups\n"

// SetupRequest asks serve for its Setup.
const SetupRequest = "setup\n"

// Setup is what a backup needs to know of a server, and what only its process knows.
type Setup struct {
	Settings map[string][]byte `json:"settings"` // the files of RestoredSettings
	BuildID  string            `json:"build_id"`
	Build    string            `json:"build"` // the executable, relative to the data directory

	// The hosts' flags of these names.
	Redis     string `json:"redis,omitempty"`
	RedisCA   string `json:"redis_ca,omitempty"`
	RedisCert string `json:"redis_cert,omitempty"`
	RedisKey  string `json:"redis_key,omitempty"`
}

// OrderRequest is followed by an api.ServerOrder as a line of JSON. The response is an api.ServerResponse.
const OrderRequest = "order "

// StateRequest, followed by an age, a space, a room and a newline, asks serve for that room's state in the newest backup
// of that age. The response is a StateResponse.
const StateRequest = "state "

// StateResponse has the output of limpet data export, or else its error.
type StateResponse struct {
	Export json.RawMessage `json:"export,omitempty"`
	Error  string          `json:"error,omitempty"`
}

// Ask sends serve a request on the control socket, and decodes its response.
func (d Dir) Ask(request string, timeout time.Duration, response any) error {
	conn, err := d.Dial()
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(timeout)) // fails only for a closed connection
	if _, err := conn.Write([]byte(request)); err != nil {
		return err
	}
	return json.NewDecoder(conn).Decode(response)
}
