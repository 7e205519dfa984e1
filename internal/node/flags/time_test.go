package flags

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2030, 1, 10, 12, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"3h":                        "2030-01-10 08:00:00",
		"1d2h":                      "2030-01-09 09:00:00",
		"0.5d":                      "2030-01-09 23:00:00",
		"2030-01-02":                "2030-01-01 23:00:00",
		"2030-01-02 15:04":          "2030-01-02 14:04:00",
		"2030-01-02T15:04:05.5Z":    "2030-01-02 15:04:05",
		"2030-01-02 15:04:05 CET":   "2030-01-02 14:04:05",
		"2030-01-02 15:04:05 UTC":   "2030-01-02 15:04:05",
		"2030-01-02 15:04:05 -0200": "2030-01-02 17:04:05",
	} {
		if got, err := ParseTime(text, now); err != nil || got.UTC().Format(time.DateTime) != want {
			t.Errorf("%s is %v, %v; want %s UTC", text, got, err, want)
		}
	}
	for _, text := range []string{"", "0", "-3h", "1d-2h", "3", "2030-01-11", "2029-02-30", "01/02/2030", "2030-01-02 15:04:05 EST"} {
		if got, err := ParseTime(text, now); err == nil {
			t.Errorf("%q is accepted as %v", text, got)
		}
	}
}
