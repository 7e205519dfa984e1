package clientversion

import (
	"strings"

	"github.com/limpet-games/limpet/wire"
)

// A client reports its version as words in the agent of its hello. Gateways of every release keep the agent through a
// handover, and show it to operators.
const (
	versionWord = "game-version/"
	pageWord    = "game-page/"
	maxAgent    = 255
)

// Client is what a client reports about itself. Either field may be empty.
type Client struct {
	Version string
	Page    string // the Release.Page of the page that it runs in
}

// ParseAgent returns what an agent reports. A malformed value counts as none.
func ParseAgent(agent string) (c Client) {
	for word := range strings.SplitSeq(agent, " ") {
		if v, ok := strings.CutPrefix(word, versionWord); ok && isWord(v) {
			c.Version = v
		}
		if v, ok := strings.CutPrefix(word, pageWord); ok && isWord(v) {
			c.Page = v
		}
	}
	return c
}

// Agent adds a valid version to an agent, which it shortens if necessary.
func Agent(agent, version string) string {
	word := " " + versionWord + version
	return wire.Clip(agent, maxAgent-len(word)) + word
}
