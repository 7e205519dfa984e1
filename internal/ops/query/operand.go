package query

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// operand is a value in a condition on a state, read in each way that its text allows.
type operand struct {
	text     string
	number   *big.Float // nil if it is none
	duration *big.Float // in nanoseconds; nil if it is none
	period   *period    // nil if it is no time
}

func newOperand(text string) operand {
	o := operand{text: text, number: parseNumber(text), period: parsePeriod(text)}
	o.duration = o.number
	if d, err := flags.ParseDuration(text); err == nil {
		o.duration = new(big.Float).SetInt64(int64(d))
	}
	return o
}

// misfit says what a field of a kind needs, or returns "" if it can be compared with o. ordered is set for < and >.
func (o operand) misfit(k document.Kind, ordered bool) string {
	isOneOf := func(words ...string) bool { return !ordered && slices.Contains(words, strings.ToLower(o.text)) }
	switch {
	case isOneOf("null"):
	case k == document.Bool && !isOneOf("true", "false"):
		return "is a boolean: want = true or = false"
	case k == document.Number && o.number == nil && !isOneOf("nan"):
		return "is a number: want one such as 1500 or 0.5"
	case k == document.Duration && o.duration == nil:
		return "is a duration: want one such as 90m or 2d"
	case k == document.Time && o.period == nil:
		return "is a time: want one such as 2030-06-01 or 2030-06-01T14:00+02:00"
	case k == document.Container:
		return "has several values: name one of them, or add .* for any"
	}
	return ""
}

// kindOf returns the kind as which a value of unknown type is compared with o.
func (o operand) kindOf(v any) document.Kind {
	switch v := v.(type) {
	case bool:
		return document.Bool
	case json.Number:
		return document.Duration // which takes plain numbers too
	case string:
		if _, isTime := exportedTime(v); isTime && o.period != nil {
			return document.Time
		}
	}
	return document.Text
}

// equals reports whether a scalar of a kind equals o. A time equals the day, minute or second that it lies in.
func (o operand) equals(k document.Kind, v any) bool {
	text := scalarText(v)
	switch {
	case v != nil && k == document.Text:
		return text == o.text
	case strings.EqualFold(text, o.text): // as for null, true and NaN
		return true
	case k == document.Time && o.period != nil:
		t, ok := exportedTime(text)
		return ok && !t.Before(o.period.start) && t.Before(o.period.end)
	}
	order, ok := o.compare(k, v)
	return ok && order == 0
}

// compare compares a scalar of a kind with o. ok is false if they have no order.
func (o operand) compare(k document.Kind, v any) (order int, ok bool) {
	text, want := scalarText(v), o.number
	switch {
	case v == nil, k == document.Bool:
		return 0, false
	case k == document.Time:
		t, ok := exportedTime(text)
		if !ok || o.period == nil {
			return 0, false
		}
		return t.Compare(o.period.start), true
	case k == document.Duration:
		want = o.duration
	}
	if n := parseNumber(text); n != nil && want != nil { // also in text, such as numeric IDs
		return n.Cmp(want), true
	}
	return cmp.Compare(text, o.text), k == document.Text
}

func scalarText(v any) string {
	if v == nil {
		return "null"
	}
	return fmt.Sprint(v)
}

// maxDigits limits the work of parsing a player's text as a number.
const maxDigits = 32

// parseNumber returns nil unless s is a decimal number, or an infinity as in an export.
func parseNumber(s string) *big.Float {
	s = strings.ToLower(s)
	_, exponent, _ := strings.Cut(s, "e")
	decimal := len(s) <= maxDigits && len(exponent) <= len("-308") && strings.Trim(s, "+-.0123456789e") == ""
	if !decimal && s != "+inf" && s != "-inf" {
		return nil
	}
	n, _, err := big.ParseFloat(s, 10, 128, big.ToNearestEven)
	if err != nil {
		return nil
	}
	return n
}

func exportedTime(s string) (time.Time, bool) {
	s, _, _ = strings.Cut(s, "[") // the zone's name
	t, err := time.Parse(time.RFC3339, s)
	return t, err == nil
}

// period is the year, month, day, minute, second or instant that a text names.
type period struct {
	start, end time.Time
	lacksZone  bool // the text has a time of day, which was read as UTC
}

// parsePeriod returns nil unless s is a date, with an optional time of day and offset.
func parsePeriod(s string) *period {
	for layout, length := range map[string][3]int{"2006": {1, 0, 0}, "2006-01": {0, 1, 0}, time.DateOnly: {0, 0, 1}} {
		if t, err := time.Parse(layout, s); err == nil {
			return &period{start: t, end: t.AddDate(length[0], length[1], length[2])}
		}
	}
	s, _, named := strings.Cut(strings.ToUpper(s), "[")
	if n := len(time.DateOnly); len(s) > n && s[n] == ' ' {
		s = s[:n] + "T" + s[n+1:]
	}
	s = strings.NewReplacer(" ", "", "UTC", "Z").Replace(s)
	for clock, length := range map[string]time.Duration{"T15": time.Hour, "T15:04": time.Minute, "T15:04:05": time.Second} {
		for _, offset := range []string{"", "Z07:00", "Z0700", "Z07"} {
			t, err := time.Parse(time.DateOnly+clock+offset, s)
			if err != nil || (named && offset == "") {
				continue
			}
			if t.Nanosecond() != 0 {
				length = time.Nanosecond
			}
			return &period{t, t.Add(length), offset == ""}
		}
	}
	return nil
}
