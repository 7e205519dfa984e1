package health

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/callstats"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// activity is what a host's rooms do in each second.
type activity struct{ events, others, rooms int }

// act runs a new build that succeeds old, which may be nil, for d.
func act(old *fakeHost, d time.Duration, topic api.Topic, a activity) *fakeHost {
	h := newFakeHost("host-1")
	if h.build = (&api.NewBuild{Build: "v2", Previous: "v1", Since: h.now}); old != nil {
		h.calls.Inherited = old.Baseline()
	}
	h.rooms = reefs("a", max(1, a.rooms), Room{})
	h.run(d, func(int) {
		h.calls.Tally(topic).AddOthers(a.others)
		for range a.events {
			h.calls.Tally(topic).Add(callstats.Nobody, "why")
		}
	})
	return h
}

func TestNewBuildIsComparedWithThePrevious(t *testing.T) {
	for name, c := range map[string]struct {
		event   api.EventType
		of      string
		was, is activity
		want    string
	}{
		"everybody is refused":   {api.Refused, "admit", activity{1, 9, 1}, activity{9, 0, 1}, "admit of kind reef refused"},
		"habitual refusals":      {api.Refused, "join", activity{5, 5, 1}, activity{5, 0, 1}, ""},
		"nobody came before":     {api.Refused, "join", activity{}, activity{5, 0, 1}, ""},
		"everybody is kicked":    {api.Kicked, "", activity{0, 1, 1}, activity{1, 0, 1}, `(before: 0 of 178), most often with "why"`},
		"more are kicked":        {api.Kicked, "", activity{0, 1, 1}, activity{1, 1, 1}, ""},
		"lasting rooms close":    {api.Closed, "", activity{0, 1, 1}, activity{1, 0, 1}, "rooms of kind reef closed"},
		"the first matches end":  {api.Closed, "", activity{}, activity{1, 0, 1}, ""},
		"a misspelled target":    {api.TransferFailed, "", activity{}, activity{1, 0, 1}, "to an unknown kind failed"},
		"a target stops working": {api.TransferFailed, "duel", activity{0, 1, 1}, activity{1, 0, 1}, "from kind reef to duel failed"},
		"pages lack a new field": {api.Misfit, "input Walk", activity{0, 1, 1}, activity{1, 0, 1}, ""},
		"some messages fail":     {api.MessageFailed, "duel", activity{0, 10, 1}, activity{2, 8, 1}, "messages from kind reef to duel failed"},
		"as many fail as before": {api.MessageFailed, "duel", activity{2, 8, 1}, activity{3, 8, 1}, ""},
		"a message storm":        {api.Sent, "", activity{2, 0, 1}, activity{200, 0, 1}, "messages a second (before: 2.0)"},
		"a loop on a slow store": {api.Sent, "", activity{1, 0, 1}, activity{15, 0, 1}, "messages a second"},
		"a loop in a busy game":  {api.Sent, "", activity{10, 0, 1}, activity{60, 0, 1}, "messages a second"},
		"a new heartbeat":        {api.Sent, "", activity{0, 0, 10}, activity{80, 0, 10}, ""},
		"a talkative game":       {api.Sent, "", activity{100, 0, 1}, activity{300, 0, 1}, ""},
		"a crowd arrives":        {api.Sent, "", activity{100, 0, 1}, activity{3000, 0, 30}, ""},
		"a log flood":            {api.Logged, "", activity{}, activity{160, 0, 1}, `lines a second (before: 0.0), most often with "why"`},
	} {
		topic := api.Topic{Kind: "reef", Event: c.event, Of: c.of}
		if got := verdictOf(act(nil, time.Minute, topic, c.is).report()); len(got.Problems) > 0 && name != "a misspelled target" {
			t.Errorf("%s, without a previous build: got %+v", name, got)
		}
		bad := act(act(nil, 3*time.Minute, topic, c.was), judge.SettleTime+2*sampleInterval, topic, c.is)
		for _, h := range []*fakeHost{bad, act(bad, time.Minute, topic, c.is)} { // a bad build is no reference
			got := verdictOf(h.report()).Problems
			if c.want == "" && len(got) > 0 || c.want != "" && (len(got) != 1 || got[0].Code != BehaviorChanged.Code || got[0].After == nil ||
				!strings.Contains(got[0].Detail, c.want)) {
				t.Errorf("%s: got %+v, want %q", name, got, c.want)
			}
		}
	}
}

func TestAcceptedBehaviorBecomesUsual(t *testing.T) {
	topic, kicks := api.Topic{Kind: "reef", Event: api.Kicked}, activity{events: 1}
	accepted := act(act(nil, time.Minute, topic, activity{others: 1}), newBuildFor+time.Minute, topic, kicks)
	told := act(nil, time.Minute, topic, activity{others: 1})
	told.Accept(judge.Accepted{"kicked:reef"})
	for _, h := range []*fakeHost{act(told, time.Minute, topic, kicks), accepted, act(accepted, time.Minute, topic, kicks)} {
		if got := codesOf(verdictOf(h.report())); got != "" {
			t.Errorf("got %s", got)
		}
	}
}
