package cli

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestPsAddsUpClientVersions(t *testing.T) {
	clients := &api.Clients{Release: clientversion.Release{Current: "1.10", Minimum: "1.2"}, Versions: clientversion.Counts{"1.9": 3, "1.10": 1}}
	var out strings.Builder
	printClients(&out, []api.NodeReport{{Clients: clients}, {Clients: clients}, {Clients: &api.Clients{Versions: clientversion.Counts{clientversion.None: 2}}}, {}})
	const want = "\nCLIENT VERSION\tCONNECTIONS\tSHARE\n1.10 (current)\t2\t20%\n1.9\t6\t60%\n1.2 (minimum)\t0\t0%\n(none)\t2\t20%\n"
	if out.String() != want {
		t.Errorf("got %s\nwant %s", &out, want)
	}
}
