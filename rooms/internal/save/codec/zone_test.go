package codec

import (
	"testing"
	"time"
	_ "time/tzdata" // the machine may have no zone database
)

var berlin = must(time.LoadLocation("Europe/Berlin"))

func TestTimesKeepTheirZones(t *testing.T) {
	type state struct {
		T   time.Time
		P   *time.Time
		Any any
		M   map[string]time.Time
	}
	winter := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	summer := func(t time.Time) string { return t.AddDate(0, 6, 0).String() + " " + t.Location().String() }
	for _, zone := range []*time.Location{time.UTC, berlin, time.FixedZone("CET", 3600), time.FixedZone("", 3600)} {
		at := winter.In(zone)
		old, next := state{at, &at, at, map[string]time.Time{"bb": winter, "a": at, "c": at}}, state{}
		b, marks, err := FormOf(&old).Append(nil, &old)
		if err == nil {
			err = FormOf(&next).Read(b, &marks, &next)
		}
		if err != nil {
			t.Fatal(err)
		}
		for i, got := range []time.Time{next.T, *next.P, next.Any.(time.Time), next.M["a"], next.M["c"]} {
			if summer(got) != summer(at) {
				t.Errorf("time %d: six months later is %s, want %s", i, summer(got), summer(at))
			}
		}
	}
}

func TestTimeWithoutItsZoneKeepsItsOffset(t *testing.T) {
	_, local := time.Unix(1e9, 0).Zone()
	for _, marks := range []*Marks{nil, {What: []string{"@No/Such"}, Where: []uint64{0}}, {What: []string{"@Asia/Kathmandu"}, Where: []uint64{0}}} {
		var got time.Time
		text := time.Unix(1e9, 0).Format("2006-01-02T15:04:05-07:00") // with the host's offset, and never with a Z
		if err := FormOf(&got).Read(AppendText(nil, text), marks, &got); err != nil {
			t.Fatal(err)
		}
		if _, offset := got.Zone(); got.Unix() != 1e9 || offset != local || got.Location() == time.Local {
			t.Errorf("with marks %v: %s became %s in %q", marks, text, got, got.Location())
		}
	}
}
