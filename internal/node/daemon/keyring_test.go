package daemon

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/test/support/wait"
)

const oldSecret, newSecret = "the old secret of a cluster", "the new secret of a cluster"

// Gossip follows the key file: nodes change over while they run, and one that
// has the new secret alone finds them afterwards.
func TestGossipFollowsTheKeyFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := keyFile(t, oldSecret+"\n")
		one := startNode(t, "host-1", directory.RoleHost, path)
		two := startNode(t, "host-2", directory.RoleHost, path, one.Members.Addr())
		sees := func(n *node, want int) func() error {
			return func() error {
				if got := len(n.Members.View().Nodes); got != want {
					return fmt.Errorf("%d nodes seen, want %d", got, want)
				}
				return nil
			}
		}
		wait.For(t, "host-1 sees both", sees(one, 2))
		for _, text := range []string{oldSecret + "\n" + newSecret, newSecret + "\n" + oldSecret, newSecret} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			want, err := keyring.Open(path, zerolog.Nop())
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range []*node{one, two} {
				wait.For(t, "the file is followed", func() error {
					if k := n.Keys.Gossip(); !slices.EqualFunc(k, want.Gossip(), bytes.Equal) {
						return fmt.Errorf("%d keys", len(k))
					}
					return nil
				})
			}
		}
		three := startNode(t, "host-3", directory.RoleHost, keyFile(t, newSecret), two.Members.Addr())
		for _, n := range []*node{one, two, three} {
			wait.For(t, "all see each other", sees(n, 3))
		}
	})
}

func keyFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
