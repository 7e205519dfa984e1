package task

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms"
)

func TestErrorOfATaskOmitsItsURL(t *testing.T) {
	a := Attempt{run: func(ctx context.Context, _ rooms.Task) ([]byte, error) {
		_, err := http.NewRequestWithContext(ctx, http.MethodPut, "https://game.example/?token=secret\n", nil)
		return nil, fmt.Errorf("report: %w", err)
	}}
	if text := a.Run(t.Context()).Err.Error(); strings.Contains(text, "secret") || !strings.Contains(text, "control character") {
		t.Errorf("error %q, want the cause without the URL", text)
	}
}
