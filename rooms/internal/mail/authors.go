package mail

import (
	"cmp"
	"slices"
)

// Each message and outcome has an author: the build that has written its data, or 0 if that is unknown. A box only
// carries authors; package compat has their meaning.

// savedAuthor is the author of the message or outcome with the number N.
type savedAuthor struct {
	_      struct{} `cbor:",toarray"`
	N      uint64
	Author uint64
}

// authored yields the number and the author of each message and outcome.
func (s *Saved) authored(yield func(uint64, *uint64) bool) {
	for _, l := range s.Lanes {
		for _, list := range [...][]Message{l.Open, l.Pending} {
			for i := range list {
				if !yield(list[i].N, &list[i].Author) {
					return
				}
			}
		}
	}
	for _, e := range s.Senders {
		for i := range e.Outcomes {
			if !yield(e.Outcomes[i].Seq, &e.Outcomes[i].Author) {
				return
			}
		}
	}
}

// saveAuthors sets s.Author and s.Others.
func (s *Saved) saveAuthors(usual uint64) {
	s.Author = usual
	for n, author := range s.authored {
		if *author != s.Author {
			s.Others = append(s.Others, savedAuthor{N: n, Author: *author})
		}
	}
	slices.SortFunc(s.Others, compareAuthors)
}

// restoreAuthors reverses saveAuthors, and returns the number of messages and outcomes.
func (s *Saved) restoreAuthors() (count int) {
	for n, author := range s.authored {
		count++
		*author = s.Author
		if i, ok := slices.BinarySearchFunc(s.Others, savedAuthor{N: n}, compareAuthors); ok {
			*author = s.Others[i].Author
		}
	}
	return count
}

func compareAuthors(a, b savedAuthor) int { return cmp.Compare(a.N, b.N) }

// SetAuthor sets the author of the messages and outcomes that are added from now on.
func (b *Box) SetAuthor(author uint64) { b.author = author }
