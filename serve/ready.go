package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const readyPoll = 100 * time.Millisecond

var probe = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// notReady returns the failing readiness checks of the node with an operations listener.
func notReady(ctx context.Context, ops string) map[string]string {
	silent := map[string]string{"process": "does not respond"}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, ops+"/readyz", nil)
	if err != nil {
		return silent
	}
	resp, err := probe.Do(req)
	if err != nil {
		return silent
	}
	defer func() { _ = resp.Body.Close() }()
	var body struct {
		Ready   bool
		Reasons map[string]string
	}
	if json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&body) != nil || !body.Ready && len(body.Reasons) == 0 {
		return silent
	}
	return body.Reasons
}

// awaitReady waits until a node is ready. The error has the last reason why it was not.
func awaitReady(ctx context.Context, ops string, within time.Duration) error {
	for late := time.Now().Add(within); ; {
		var err error
		for name, why := range notReady(ctx, ops) {
			err = fmt.Errorf("%s: %s", name, why)
		}
		if err == nil || time.Now().After(late) || !retry.Sleep(ctx, readyPoll) {
			return err
		}
	}
}
