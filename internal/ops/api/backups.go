package api

import "time"

// Backups describes the backups of serve. From a host, it has only Remote.
type Backups struct {
	// Doubts describe the settings of serve that probably mean something else.
	Doubts []string `json:"doubts,omitempty"`

	TestCopy bool `json:"test_copy,omitempty"` // the server is a copy for testing

	Remote *RemoteBackups `json:"remote,omitempty"` // nil if no backups are made
}

// RemoteBackups describes the backups that serve or a host sends to a bucket or a directory.
type RemoteBackups struct {
	To      string `json:"to"` // without credentials
	EveryMS int64  `json:"every_ms"`
	Host    string `json:"host,omitempty"`  // of a cluster, that makes them or has last done so
	Local   bool   `json:"local,omitempty"` // To is in the data directory

	Last       time.Time `json:"last,omitzero"` // the instant of the newest backup; zero if there is none
	AgeMS      *int64    `json:"age_ms,omitempty"`
	LastBytes  int64     `json:"last_bytes,omitempty"` // what it has uploaded, without a full copy
	LastTookMS int64     `json:"last_took_ms,omitempty"`
	Oldest     time.Time `json:"oldest,omitzero"`
	// RoomsCopied is the time of the last copy of the rooms, if they are in Redis.
	RoomsCopied time.Time `json:"rooms_copied,omitzero"`
	// NoInstant says why that copy is not of one instant, or is "" if it is.
	NoInstant string `json:"no_instant,omitempty"`

	Count int   `json:"count"`
	Bytes int64 `json:"bytes"`
	// Only those in the data directory have a limit. Thinned is set if it has shortened their history within a day.
	LimitBytes int64 `json:"limit_bytes,omitempty"`
	Thinned    bool  `json:"thinned,omitempty"`

	Check *BackupCheck `json:"check,omitempty"`

	Damaged     []string `json:"damaged,omitempty"`      // some of what cannot be read from the store
	Pending     []string `json:"pending,omitempty"`      // files, such as the build, that the newest backup has not waited for
	Unlisted    bool     `json:"unlisted,omitempty"`     // the bucket has not answered yet, so its backups are unknown
	KeyUnsaved  bool     `json:"key_unsaved,omitempty"`  // nobody has asked for the key yet
	OtherServer bool     `json:"other_server,omitempty"` // it has the bucket, so this one writes nothing
	Waiting     bool     `json:"waiting,omitempty"`      // this is a restored server, and its original may still run
	NoAlerts    bool     `json:"no_alerts,omitempty"`    // they are left to another server
	NoHeartbeat bool     `json:"no_heartbeat,omitempty"` // likewise
	Overdue     bool     `json:"overdue,omitempty"`
	Error       string   `json:"error,omitempty"`
}

// BackupCheck describes the checks in which the newest backup is restored.
type BackupCheck struct {
	Running bool `json:"running,omitempty"` // or requested

	Passed time.Time `json:"passed,omitzero"` // when the last successful one ended
	Rooms  int       `json:"rooms"`           // that it has read

	Error    string `json:"error,omitempty"`     // of the last one
	WrongKey bool   `json:"wrong_key,omitempty"` // the server's key file is the cause
}
