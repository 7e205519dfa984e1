package display

import (
	"fmt"
	"time"
)

// Counted returns a number with a noun, whose plural ends in s.
func Counted(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}

// Time formats a time in the local zone, to the second.
func Time(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05 MST") }
