package daemon

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/test/support/wait"
)

// TestTextInLogsStaysText: nothing in a line moves a terminal's cursor, colours it or turns its text around.
func TestTextInLogsStaysText(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	const text = "a\x1b[31m\x00\u009b2J\u202e\U000e0001é🎲\nb"
	for _, format := range []string{"json", "console"} {
		var out bytes.Buffer
		log := LogFlags{Level: "info", Format: format}.New(&out, "testd", "node-1")
		log.Info().Str("s", text).Strs("list", []string{text}).Interface("map", map[string]string{"k": text}).Msg(text)
		line := out.String()
		if strings.ContainsAny(line, "\x1b\x00\u009b\u202e\U000e0001") || strings.Count(line, "\n") != 1 || !strings.Contains(line, "é🎲") {
			t.Errorf("%s: %q", format, line)
		}
		var back struct{ S, Message string }
		if format == "json" && (json.Unmarshal(out.Bytes(), &back) != nil || back.S != text || back.Message != text) {
			t.Errorf("%q is read as %q", line, back)
		}
	}
}

func TestRepeatedLinesAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := quiet.Log(zerolog.New(&out), 2, 100*time.Millisecond)
		for range 60 {
			log.Info().Msg("again")
		}
		written := strings.Count(out.String(), "\n")
		wait.For(t, "the next line tells how many were left out", func() error {
			log.Info().Msg("again")
			if !strings.Contains(out.String(), `"left_out":`) {
				return fmt.Errorf("%s", &out)
			}
			return nil
		})
		if written > 50 {
			t.Errorf("%d lines of 60", written)
		}
	})
}
