package daemon

import (
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
)

func TestEventsAreLoggedAtAnyLevel(t *testing.T) {
	var out strings.Builder
	c := &Cluster{Log: zerolog.New(&out).Level(zerolog.ErrorLevel)}
	c.logEvent(history.Event{Time: time.Unix(1e9, 0), What: history.Lag, User: "ann", Conn: "c1", Cause: history.CauseConnection,
		Seconds: 12.4, WorstMS: 800, Text: "slow"})
	const want = `{"level":"info","event":"lag","user":"ann","conn":"c1","cause":"connection","began":"2001-09-09T01:46:40.000Z",` +
		`"seconds":12.4,"worst_ms":800,"message":"lagged for 12 s, by up to 800 ms; cause: the player's connection (slow)"}` + "\n"
	if out.String() != want {
		t.Errorf("got %s", &out)
	}
}
