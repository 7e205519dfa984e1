package gatewayd

import (
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

// serveAsker returns admin.Node.AskServe.
func serveAsker() func(api.ServerOrder) (api.ServerResponse, error) {
	dir := datadir.Dir(os.Getenv(flags.ServeDataVariable))
	if dir == "" {
		return nil
	}
	return func(o api.ServerOrder) (r api.ServerResponse, err error) {
		order, _ := json.Marshal(o) // cannot fail
		if err := askServe(dir, datadir.OrderRequest+string(order)+"\n", backupsPoll, &r); err != nil {
			return r, fmt.Errorf("serve does not respond: %w", err)
		}
		return r, nil
	}
}

// askServe sends a request on the control socket, and decodes the response.
func askServe(dir datadir.Dir, request string, timeout time.Duration, response any) error {
	conn, err := dir.Dial()
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(timeout)) // fails only for a closed connection
	if _, err := conn.Write([]byte(request)); err != nil {
		return err
	}
	return json.NewDecoder(conn).Decode(response)
}
