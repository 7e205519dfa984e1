package clock

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

func TestClockFollowsTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		c := New(zerolog.New(&log), nil)
		shows := func(store time.Time) {
			t.Helper()
			if d := c.At(time.Now()).Sub(store); d != 0 {
				t.Errorf("the clock is %v ahead of the store's", d)
			}
		}
		sent := time.Now()
		shows(sent)
		if _, ok := c.Tells(sent); ok {
			t.Error("it tells others what nobody has told it")
		}
		time.Sleep(100 * time.Millisecond) // the answer takes so long, and may be of any moment of that
		got := time.Now()
		c.Asked(sent, got, sent.Add(50*time.Millisecond))
		shows(got)
		if c.Wrong() != nil || log.Len() > 0 {
			t.Errorf("clocks that agree do not: %v, %s", c.Wrong(), &log)
		}

		const hour = time.Hour
		c.Asked(got, got, got.Add(hour))
		shows(got.Add(hour))
		time.Sleep(time.Minute)
		shows(time.Now().Add(hour))
		if err := c.Wrong(); err == nil || err.Error() != "this machine's clock is 1h0m0s behind the store's" {
			t.Errorf("an hour off: %v", err)
		}
		for range 3 {
			c.Asked(time.Now(), time.Now(), time.Now().Add(hour))
		}
		if n := strings.Count(log.String(), "clock skew detected"); n != 1 {
			t.Errorf("told %d times:\n%s", n, &log)
		}
		if at, ok := c.Tells(time.Now()); !ok || !at.Equal(time.Now().Add(hour)) {
			t.Errorf("tells others %s, %v", at, ok)
		}
		c.Heard(time.Now(), time.Now()) // the store's own word is better
		shows(time.Now().Add(hour))

		c.Asked(time.Now(), time.Now(), time.Now())
		shows(time.Now())
		if c.Wrong() != nil || !strings.Contains(log.String(), "clock skew resolved") {
			t.Errorf("right again: %v, %s", c.Wrong(), &log)
		}
	})
}

func TestClockHearsOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(zerolog.Nop(), nil)
		at := func() time.Duration { return time.Until(c.At(time.Now())) }
		c.Heard(time.Now(), time.Now().Add(-300*time.Millisecond)) // it was under way for so long
		if at() != 0 || c.Wrong() != nil {
			t.Errorf("%v ahead, %v", at(), c.Wrong())
		}
		for range 3 { // the process is stopped, and then reads what has waited
			time.Sleep(10 * time.Second)
			for i := range time.Duration(4) {
				c.Heard(time.Now(), time.Now().Add(-10*time.Second+i*time.Second/2))
			}
			if at() != 0 || c.Wrong() != nil {
				t.Errorf("after a pause: %v ahead, %v", at(), c.Wrong())
			}
		}
		for range 3 {
			c.Heard(time.Now(), time.Now().Add(-time.Hour))
			time.Sleep(time.Second)
		}
		if d := at(); d < -time.Hour || d > -time.Hour+maxMessageDelay || c.Wrong() == nil {
			t.Errorf("%v ahead, want an hour behind: %v", d, c.Wrong())
		}
	})
}
