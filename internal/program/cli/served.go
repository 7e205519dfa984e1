package cli

import (
	"os"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
)

// Served finds the serve command of a game, or of any game if game is empty, for [Program.Local].
func Served(game, data string) (local Local, err error) {
	found, err := datadir.Find(game, data)
	if err == nil && data == "" && !found.Running {
		if own := datadir.FindForSudo(game); own.Running {
			found = own
		}
	}
	if found.Dir == "" {
		return local, err
	}
	local.Dir = found.Dir
	if !found.State.Redis {
		local.Store = found.Dir.Path(datadir.Store)
	}
	for _, n := range found.State.Nodes {
		if _, err := os.Stat(n.Runtime); err == nil { // otherwise its address may belong to anyone
			local.Ops, local.TokenFile = append(local.Ops, "http://"+n.Ops), found.Dir.Path(datadir.OpsTokens)
		}
	}
	if !found.Running {
		return local, nil
	}
	local.Ops, local.TokenFile = found.State.OpsURLs(), found.Dir.Path(datadir.OpsTokens)
	if rest, ok := strings.CutPrefix(found.State.URL, "http"); ok {
		local.Gateways = []string{"ws" + strings.TrimSuffix(rest, "/")}
	}
	return local, nil
}
