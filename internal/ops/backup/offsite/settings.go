package offsite

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// A remote backup has the server's settings, and the files that they name. A restore on a new machine leaves them in the
// data directory, as the defaults of serve and install.
const (
	SettingsFile = datadir.RestoredSettings + "/settings.json"
	GameEnvFile  = datadir.RestoredSettings + "/game.env"
)

// Settings are the contents of SettingsFile. The paths of saved files are relative to the data directory.
type Settings struct {
	Game      string   `json:"game"`
	Variables []string `json:"variables"` // NAME=VALUE
	HostArgs  []string `json:"host_args,omitempty"`
	// LacksGateway is set if a host has made the backup without hearing from a gateway, as all of release 0.14.0 have.
	LacksGateway bool `json:"of_cluster,omitempty"`
}

// ReadSettings reads the settings that a restore has left.
func ReadSettings(dir datadir.Dir) (s Settings, err error) {
	text, err := os.ReadFile(dir.Path(SettingsFile))
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return s, fmt.Errorf("read %s: %w", dir.Path(SettingsFile), err)
	}
	return s, nil
}

// Write replaces the restored settings of a data directory.
func (s Settings) Write(dir datadir.Dir) error {
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	return supervisor.WriteFile(dir.Path(SettingsFile), append(text, '\n'))
}

// Get returns the value of a flag, or "".
func (s Settings) Get(flag string) string {
	for _, entry := range s.Variables {
		if value, ok := strings.CutPrefix(entry, flags.EnvName(flag)+"="); ok {
			return value
		}
	}
	return ""
}

// Set sets a flag, or unsets it if the value is "".
func (s *Settings) Set(flag, value string) {
	prefix := flags.EnvName(flag) + "="
	s.Variables = slices.DeleteFunc(s.Variables, func(entry string) bool { return strings.HasPrefix(entry, prefix) })
	if value != "" {
		s.Variables = append(s.Variables, prefix+value)
	}
}

// Outward lists the flags with which a server speaks for the game. A test copy ignores them.
var Outward = []string{"backup-to", "alert-url", "heartbeat-url"}
