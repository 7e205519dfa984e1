package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestPsShowsBackups(t *testing.T) {
	last := time.Date(2001, 1, 9, 0, 0, 0, 0, time.UTC) // the age is by the server's clock
	for want, b := range map[string]*api.Backups{
		"Last backup: 12m ago, to /b; 31 kept, back to 7d3h ago, in 93.0 MiB of 5.0 GiB\nNo backup leaves": {Remote: &api.RemoteBackups{
			To: "/b", Local: true, Last: last, AgeMS: new(int64(720_400)), Oldest: last.Add(-171 * time.Hour), Count: 31,
			Bytes: 93 << 20, LimitBytes: 5 << 30,
		}},
		"not known yet; looking in s3://b": {Remote: &api.RemoteBackups{To: "s3://b", Unlisted: true}},
		"s3://b has 19":                    {Remote: &api.RemoteBackups{To: "s3://b", Count: 19}},
	} {
		var out strings.Builder
		err := printPs(&out, verdict{}, api.Overview{Gateways: []api.NodeReport{{}, {Backups: b}}})
		if err != nil || !strings.Contains(out.String(), want) || strings.Count(out.String(), "Last backup") != 1 {
			t.Errorf("%v; want %q in\n%s", err, want, &out)
		}
	}
}
