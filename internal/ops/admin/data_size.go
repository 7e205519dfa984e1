package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// CheckImportSize refuses an import that is empty or too large. Clients call it too, so as not to send such a one.
func CheckImportSize(o api.ImportOrder) error {
	size := len(o.State)
	if o.Edit != nil {
		size = max(len(o.Edit.Before), len(o.Edit.After))
	}
	if size == 0 || size > api.MaxStateBytes {
		return badStateSize(int64(size))
	}
	return nil
}

func badStateSize(size int64) error {
	return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("state of %d bytes: want 1 to %d, or one field at a time", size, api.MaxStateBytes))
}

// checkStateLength refuses a request whose state is too large, after reading only its start. An edit may be twice as long,
// because it has two states.
func checkStateLength(r *http.Request) error {
	if r.ContentLength <= api.MaxStateBytes+opshttp.MaxRequest {
		return nil
	}
	var start bytes.Buffer
	hasState := hasKey(io.TeeReader(io.LimitReader(r.Body, opshttp.MaxRequest), &start), "state")
	if hasState {
		return badStateSize(r.ContentLength)
	}
	r.Body = io.NopCloser(io.MultiReader(&start, r.Body))
	return nil
}

// hasKey reports whether the start of a JSON object has a key.
func hasKey(start io.Reader, key string) bool {
	d := json.NewDecoder(start)
	for _, err := d.Token(); err == nil; err = d.Decode(new(json.RawMessage)) {
		if name, _ := d.Token(); name == key {
			return true
		}
	}
	return false
}
