//go:build e2e

package partition

import (
	"os"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/test/harness/netns"
)

// The kernel removes a namespace some time after its last process. An open file stands for that time here.
func TestClosedNetworkCanBeMadeAgain(t *testing.T) {
	for range 2 {
		network, err := netns.New(99)
		if err != nil {
			t.Fatal(err)
		}
		if err := network.Add(1); err != nil {
			network.Close()
			t.Fatal(err)
		}
		lingers, err := os.Open(strings.TrimPrefix(network.Enter(1)[1], "--net="))
		network.Close()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = lingers.Close() })
	}
}
