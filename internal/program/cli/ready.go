package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// readyTimeout is shorter than that of the chart's probe, so that the probe gets a reason.
const readyTimeout = 4 * time.Second

func runReady(ctx context.Context, args []string, std Streams) int {
	f := flags.New("limpet ready", "Exits with status 1, and prints why, unless the node with the operations listener URL takes new work. "+
		"Kubernetes shows that text, but not the response to an HTTP probe.")
	f.Operands("URL", 1, 1)
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	return std.Status("ready", askReady(ctx, opsURL(f.Args()[0])))
}

func askReady(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/readyz", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	var body struct{ Reasons map[string]string }
	if err := json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(&body); err != nil || len(body.Reasons) == 0 {
		return fmt.Errorf("the node responds with %s", response.Status)
	}
	return errors.New(strings.Join(slices.Sorted(maps.Values(body.Reasons)), "; "))
}
