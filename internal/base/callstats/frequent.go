package callstats

import (
	"strings"
	"time"
	"unicode"
)

const (
	maxText  = 200              // bytes
	halfLife = 10 * time.Second // of a text's count, so that a new error soon replaces one that has always occurred
)

// frequent finds the most frequent of recent texts in constant space, with the Space-Saving algorithm. Texts that differ
// only in their digits count as one.
type frequent struct {
	slots  [8]slot
	halved time.Time
}

type slot struct {
	key, text string
	count     uint64
}

func (f *frequent) add(text string, now time.Time) {
	if n := now.Sub(f.halved) / halfLife; n > 0 {
		for i := range f.slots {
			f.slots[i].count >>= n
		}
		f.halved = now
	}
	key := strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, text)
	least := &f.slots[0]
	for i := range f.slots {
		s := &f.slots[i]
		if s.count > 0 && s.key == key {
			s.count++
			return
		}
		if s.count < least.count {
			least = s
		}
	}
	*least = slot{strings.Clone(key), strings.Clone(text), least.count + 1} // text may be part of a long string
}

func (f *frequent) top() string {
	var most slot
	for _, s := range f.slots {
		if s.count > most.count {
			most = s
		}
	}
	return most.text
}
