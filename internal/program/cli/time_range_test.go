package cli

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata" // the machine may have no zone database

	"github.com/limpet-games/limpet/test/support/localnet"
)

func TestTimeRanges(t *testing.T) {
	const evening, midnight, autumn = "2027-03-01T21:05:30Z", "2027-03-01T00:10:00Z", "2027-10-31T04:00:00Z"
	for _, c := range [][5]string{ // now, since, until, zone, and the range or a part of the error
		{evening, "", "", "UTC", "since 2027-03-01 20:05:30 UTC"},
		{evening, "2d", "", "UTC", "since 2027-02-27 21:05:30 UTC"},
		{evening, "21:03", "", "UTC", "since 2027-03-01 21:03:00 UTC"},
		{evening, "9:03pm", "9:10 PM UTC", "UTC", "from 2027-03-01 21:03:00 UTC until 2027-03-01 21:11:00 UTC"},
		{evening, "21:03", "21:03", "UTC", "from 2027-03-01 21:03:00 UTC until 2027-03-01 21:04:00 UTC"},
		{evening, "21:03:30", "21:10", "UTC", "from 2027-03-01 21:03:30 UTC until 2027-03-01 21:11:00 UTC"},
		{evening, "21:30", "21:40", "UTC", "from 2027-02-28 21:30:00 UTC until 2027-02-28 21:41:00 UTC"},
		{evening, "", "9:00", "UTC", "from 2027-03-01 08:00:00 UTC until 2027-03-01 09:01:00 UTC"},
		{evening, "30m", "10m", "UTC", "from 2027-03-01 20:35:30 UTC until 2027-03-01 20:55:30 UTC"},
		{midnight, "23:50", "", "UTC", "since 2027-02-28 23:50:00 UTC"},
		{midnight, "23:50", "00:05", "UTC", "from 2027-02-28 23:50:00 UTC until 2027-03-01 00:06:00 UTC"},
		{midnight, "09:03", "", "Asia/Tokyo", "since 2027-03-01 09:03:00 JST"},
		{midnight, "19:03", "", "-5", "since 2027-02-28 19:03:00 -0500"},
		{midnight, "05:33+05:30", "", "UTC", "since 2027-03-01 00:03:00 UTC"},
		{midnight, "09:03 Asia/Tokyo", "", "UTC", "since 2027-03-01 00:03:00 UTC"},
		{midnight, "2027-02-28T23:59:01.5Z", "", "UTC+1", "since 2027-03-01 00:59:01 +0100"},
		{midnight, "2027-02-28 21:03", "2027-02-28", "UTC", "from 2027-02-28 21:03:00 UTC until 2027-03-01 00:00:00 UTC"},
		{autumn, "02:30", "02:35", "Europe/Berlin", "from 2027-10-31 02:30:00 CEST until 2027-10-31 02:36:00 CET"},
		{autumn, "23:00", "", "Europe/Berlin", "since 2027-10-30 23:00:00 CEST"},
		{evening, "21:04", "21:02", "UTC", "--until is not after --since"},
		{evening, "2027-03-02", "", "UTC", "2027-03-02 00:00:00 UTC is in the future"},
		{evening, "25:00", "", "UTC", `--since: "25:00": want an age`},
		{evening, "", "-1m", "UTC", `--until: "-1m": want an age`},
		{evening, "21:03 Mars", "", "UTC", `--since: "Mars": want a time zone`},
		{evening, "", "", "Mars", `--zone: "Mars": want a time zone`},
	} {
		now, err := time.Parse(time.RFC3339, c[0])
		if err != nil {
			t.Fatal(err)
		}
		r := rangeFlags{since: c[1], until: c[2], zoneName: c[3]}
		if err := r.resolve(now); err != nil && !strings.HasPrefix(err.Error(), c[4]) || err == nil && r.String() != c[4] {
			t.Errorf("%q: %+v, %v", c, r.period, err)
		}
	}
}

func TestHistoryAtAClockTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // at midnight of 2000-01-01
		var asked string
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			asked = r.FormValue("from") + " " + r.FormValue("until")
			_, _ = w.Write([]byte(`{"kept_from":"1999-12-31T21:00:00Z","started":[{"node":"host-1","time":"1999-12-31T22:00:00Z"}],
				"last_round_trip":{"time":"1999-12-31T19:58:00Z","rtt_ms":43.2},"events":[
				{"time":"1999-12-31T20:03:07Z","text":"lagged"}]}`))
		}))
		defer ops.Close()
		for _, command := range []string{"history", "player ann"} {
			status, out, errOut := say(append(strings.Fields(command+" --since 21:03 --until 21:04 --zone +01:00 --ops"), ops.URL)...)
			if status != 0 || asked != "1999-12-31T20:03:00Z 1999-12-31T20:05:00Z" {
				t.Errorf("%s: status %d, asked for %s: %s%s", command, status, asked, out, errOut)
			}
			if _, all, _ := say(append(strings.Fields(command+" --ops"), ops.URL)...); !strings.Contains(all, "start: host-1") {
				t.Errorf("%s without a range does not say that history is lost:\n%s", command, all)
			}
			for _, want := range []string{"1999-12-31 21:03:07", "round-trip time before that: 43 ms",
				"history before 1999-12-31 22:00:00 is no longer kept", "start: host-1 at 1999-12-31 23:00:00"} {
				if !strings.Contains(out, want) {
					t.Errorf("%s lacks %q:\n%s", command, want, out)
				}
			}
		}
	})
}
