package serve

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// A cluster's backup is that of a server with one of its hosts and one of its gateways, so that a restore treats both alike.

// gatewayFile is the [daemon.GatewaySettings] in a cluster's backup. The next backup takes them from there if no gateway answers,
// as when its machine is lost.
const gatewayFile = "gateway.json"

// ofOneNode lists the settings that serve and install choose for each node themselves, or that a restore is given.
var ofOneNode = []string{
	"name", "gossip", "link", "ops", "advertise", "zone", "memory", "data", "undo-dir", "history-dir", "shared-memory", "acme-data", "pages",
	"cluster-key-file", "ops-token-file", "ops-tls-cert", "ops-tls-key", "cluster-ca", "node-cert", "node-key",
	"drain-deadline", "drain-spread", "backup-to", "backup-key", "backup-dir", "dev-control",
}

// clusterSettings provides the settings and the secrets for the backups that a host makes.
type clusterSettings struct {
	host    offsite.Settings // all of its flags
	saver   *settingsSaver
	ask     func(context.Context) (daemon.GatewaySettings, error)
	backups remote.Repository
	log     zerolog.Logger

	unanswered bool // no gateway has answered the last time, which the log has
}

func (c *clusterSettings) files() ([]remote.File, error) {
	gateway, err := c.gateway()
	if err != nil {
		return nil, err
	}
	ofGateway := offsite.Settings{Variables: gateway.Variables}
	both := c.host
	both.Variables = slices.DeleteFunc(saved(slices.Concat(gateway.Variables, c.host.Variables)), func(entry string) bool {
		return isSetting(entry, ofOneNode...)
	})
	both.LacksGateway = gateway.Variables == nil
	files, err := c.saver.save(both, func(name, file string) []byte {
		if strings.HasPrefix(name, "host-") || c.host.Get(name) != "" {
			return c.saver.read(name, file)
		}
		return gateway.Files[file] // never from this machine, where the path may mean something else
	})
	if err != nil {
		return nil, err
	}
	if keyFile := c.host.Get("cluster-key-file"); keyFile != "" { // a cluster on loopback needs none
		secret := c.saver.read("cluster-key-file", keyFile)
		if secret == nil {
			return nil, fmt.Errorf("cannot read the cluster secret in %s", keyFile)
		}
		files = append(files, remote.FileOf(datadir.ClusterKey, secret))
	}
	// Each machine may have its own tokens, and the game's backend may use either's.
	tokens := joinLines(gateway.Files[ofGateway.Get("ops-token-file")], c.saver.read("ops-token-file", c.host.Get("ops-token-file")))
	if len(tokens) > 0 {
		files = append(files, remote.FileOf(datadir.OpsTokens, tokens))
	}
	for name, data := range gateway.Certificates {
		if fs.ValidPath(name) && name != "." {
			files = append(files, remote.FileOf(path.Join(datadir.Certificates, name), data))
		}
	}
	if both.LacksGateway {
		return files, nil
	}
	text, err := json.Marshal(gateway)
	return append(files, remote.FileOf(gatewayFile, text)), err
}

// gateway returns the settings of a gateway, or else those in the newest backup, or else zero.
func (c *clusterSettings) gateway() (daemon.GatewaySettings, error) {
	ctx, cancel := context.WithTimeout(context.Background(), offsite.LookupTimeout)
	defer cancel()
	s, err := c.ask(ctx)
	if err == nil {
		c.unanswered = false
		return s, nil
	}
	if !c.unanswered {
		c.unanswered = true
		c.log.Info().Err(err).Msg("no gateway answers, so the backups keep the gateway's settings that they have")
	}
	text, err := c.backups.NewestFile(ctx, gatewayFile)
	if err != nil || text == nil {
		return daemon.GatewaySettings{}, err
	}
	var kept daemon.GatewaySettings
	if err := json.Unmarshal(text, &kept); err != nil {
		return kept, fmt.Errorf("read the gateway's settings in the newest backup: %w", err)
	}
	return kept, nil
}

// joinLines returns the lines of a, and then those that only b has.
func joinLines(a, b []byte) (all []byte) {
	seen := map[string]bool{"": true}
	for line := range bytes.Lines(slices.Concat(a, []byte("\n"), b)) {
		if text := string(bytes.TrimSpace(line)); !seen[text] {
			seen[text] = true
			all = append(append(all, text...), '\n')
		}
	}
	return all
}

// settingsOfHost returns a running host's flags, and the arguments that only the game knows.
func settingsOfHost(game string, f *flags.Set) offsite.Settings {
	return offsite.Settings{Game: game, Variables: f.Environment(), HostArgs: f.Others(os.Args[1:])}
}
