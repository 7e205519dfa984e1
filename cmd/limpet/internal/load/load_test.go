package load

import (
	"bytes"
	"encoding/xml"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/botproto"
)

// second is the report of a bot's n-th second.
func second(n int) botproto.Report {
	last := botproto.Figures{
		Seconds: 1, Played: 10, Down: 20480, Inputs: 10, Latency: botproto.Times{Count: 10, P50: 20, P95: 40, P99: 50 + float64(n%7), Max: 60},
	}
	total := last
	total.Seconds, total.Played, total.Down = float64(n), float64(10*n), 20480*uint64(n)
	total.Joins = botproto.Times{Count: 10, P50: 3, P95: 4, P99: 5, Max: 6}
	return botproto.Report{At: float64(n), Playing: 10, Settled: true, Last: last, Total: total, CPUs: 2}
}

func TestTableAndPage(t *testing.T) {
	r := &Run{Players: 10, For: 3 * time.Second}
	for n := range 3 {
		r.Add(second(n + 1))
	}
	end := second(3)
	end.Done, end.Last = true, botproto.Figures{Seconds: 0.001}
	end.Errors = map[string]int{"room_full: no open seat": 3, "refused: <script>\x1b[2J": 1}
	r.Add(end)
	if len(r.History) != 3 {
		t.Errorf("%d moments, want the last one to have the rest of a second", len(r.History))
	}
	r.Judge(Limits{Latency: 20 * time.Millisecond, Errors: -1})
	var table, page bytes.Buffer
	r.Table(&table)
	for _, want := range []string{
		"10 bots played for 3 s\n", "latency: input to state       20.0      40.0      53.0      60.0\n", "join                           3.0 ",
		"Per player per second: 2.0 KiB down", "errors 4\n3 × room_full: no open seat\n1 × refused: <script>\ufffd[2J\n",
		"Check failed: latency: 53.0 ms (p99) exceeds 20ms\n",
	} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, &table)
		}
	}
	if err := r.Page(&page, "Test"); err != nil {
		t.Fatal(err)
	}
	html := page.String()
	if !strings.Contains(html, "refused: &lt;script&gt;") || strings.Contains(html, "<script") || strings.Contains(html, "://") {
		t.Errorf("the page has what a game said as code, or needs others:\n%s", html)
	}
	charts := strings.Split(html, "<svg")[1:]
	if len(charts) != 6 {
		t.Errorf("%d charts", len(charts))
	}
	for _, chart := range charts {
		d := xml.NewDecoder(strings.NewReader("<svg" + chart[:strings.Index(chart, "</svg>")+6]))
		for {
			if _, err := d.Token(); err == io.EOF {
				break
			} else if err != nil {
				t.Fatalf("%v:\n%s", err, chart)
			}
		}
	}
}

func TestRequestsAndTransfersAreShownAndJudged(t *testing.T) {
	r, report := &Run{Players: 10}, second(1)
	report.Total.Requests = botproto.Times{Count: 1, P50: 110, P99: 120}
	report.Total.Transfers = botproto.Times{Count: 1, P50: 210, P99: 220}
	report.Total.UnaskedTransfers = botproto.Times{Count: 1, P50: 310, P99: 320}
	r.Add(report)
	r.Judge(Limits{Request: 100 * time.Millisecond, Transfer: 300 * time.Millisecond})
	var table bytes.Buffer
	r.Table(&table)
	for _, want := range []string{
		"request 110", "transfer 210", "unasked transfer 310", "request: 120 ms (p99) exceeds 100ms", "transfer: 320 ms (p99) exceeds 300ms",
	} {
		if !strings.Contains(strings.Join(strings.Fields(table.String()), " "), want) {
			t.Errorf("the table lacks %q:\n%s", want, &table)
		}
	}
}

func TestLimits(t *testing.T) {
	run := func(change func(*botproto.Report)) *Run {
		r, report := &Run{Players: 10}, second(5)
		change(&report)
		r.Add(report)
		return r
	}
	for name, c := range map[string]struct {
		limits Limits
		change func(*botproto.Report)
		broken string
	}{
		"all is well":        {Limits{Latency: time.Second, Join: time.Second}, func(*botproto.Report) {}, ""},
		"a slow join":        {Limits{Join: time.Millisecond, Errors: -1}, func(*botproto.Report) {}, "join: 5.0 ms (p99) exceeds 1ms"},
		"nothing to measure": {Limits{Lateness: time.Second}, func(*botproto.Report) {}, "lateness: nothing was measured"},
		"an error":           {Limits{}, func(r *botproto.Report) { r.Errors = map[string]int{"busy": 1} }, "errors: 1 exceeds 0"},
		"errors that may be": {Limits{Errors: -1}, func(r *botproto.Report) { r.Errors = map[string]int{"busy": 1} }, ""},
		"nobody in":          {Limits{}, func(r *botproto.Report) { r.Total.Joins = botproto.Times{} }, "no bot joined a room"},
	} {
		r := run(c.change)
		if r.Judge(c.limits); strings.Join(r.Broken, "; ") != c.broken {
			t.Errorf("%s: broken are %q, want %q", name, r.Broken, c.broken)
		}
	}
	if r := run(func(*botproto.Report) {}); r.Busy != "" {
		t.Errorf("bots at ease: %s", r.Busy)
	}
	for _, change := range []func(*botproto.Report){
		func(r *botproto.Report) { r.Total.CPU = 9.5 }, func(r *botproto.Report) { r.Total.Timers.P99 = 30 },
	} {
		if run(change).Busy == "" {
			t.Error("bots that are late themselves blame the cluster")
		}
	}
}

func TestHistoryIsBounded(t *testing.T) {
	r := &Run{}
	for n := range 10_000 {
		r.Add(second(n + 1))
	}
	seconds, inputs := 0.0, uint64(0)
	for _, m := range r.History {
		seconds += m.Figures.Seconds
		inputs += m.Figures.Inputs
	}
	if len(r.History) >= mostMoments || seconds != 10_000 || inputs != 100_000 {
		t.Errorf("%d moments with %.0f seconds and %d inputs", len(r.History), seconds, inputs)
	}
}

func TestScreenWritesOverItself(t *testing.T) {
	var out bytes.Buffer
	s := &Screen{Out: &out, Terminal: true, Width: func() int { return 30 }}
	r := &Run{Players: 10}
	r.Add(second(1))
	s.Show(r)
	lines := strings.Count(out.String(), "\n")
	for line := range strings.Lines(out.String()) {
		if len(line) > 30 {
			t.Errorf("%q may wrap", line)
		}
	}
	out.Reset()
	io.WriteString(s, "a bot panicked\n")
	if got, want := out.String(), "\x1b["+string(rune('0'+lines))+"A\x1b[Ja bot panicked\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestSilenceAndMissingBotsFail(t *testing.T) {
	silent := func(longest, seconds float64) func(*botproto.Report) {
		return func(r *botproto.Report) {
			r.Total.Silence, r.Total.Silent = botproto.Times{Count: 1, Max: longest}, seconds
		}
	}
	for name, c := range map[string]struct {
		limits Limits
		change func(*botproto.Report)
		broken string
	}{
		"frozen to the end":   {Limits{}, func(r *botproto.Report) { r.Waiting = 10 }, "10 of 10 bots were waiting"},
		"a long freeze":       {Limits{Silence: 10 * time.Second}, silent(11_000, 11), "silence: 11000 ms (max) exceeds 10s"},
		"a failover":          {Limits{Silence: 10 * time.Second}, silent(3000, 30), ""},
		"beyond a percentile": {Limits{Latency: time.Second}, silent(3000, 30), "no response for 3 % of the time"},
		"within a percentile": {Limits{Latency: time.Second}, silent(3000, 3), ""},
		"kept out": {Limits{}, func(r *botproto.Report) { r.KeptOut = map[string]int{"503: too many connections from this address": 4} },
			"4 of 10 bots never joined a room: 503: too many connections from this address (raise gatewayd --address-connections"},
	} {
		r, report := &Run{Players: 10}, second(100)
		c.change(&report)
		r.Add(report)
		r.Judge(c.limits)
		if got := strings.Join(r.Broken, "; "); (got == "") != (c.broken == "") || !strings.Contains(got, c.broken) {
			t.Errorf("%s: broken are %q, want %q", name, got, c.broken)
		}
	}
}

func TestStallOfTheBotsIsReported(t *testing.T) {
	f := botproto.Figures{Seconds: 14, Joins: botproto.Times{Count: 100}, Timers: botproto.Times{P99: 1, Max: 3000}}
	if warning := busy(&f, 2); !strings.Contains(warning, "stalled for 3000") {
		t.Errorf("got %q", warning)
	}
	if f.Timers.Max = 20; busy(&f, 2) != "" {
		t.Errorf("without a stall: %q", busy(&f, 2))
	}
}
