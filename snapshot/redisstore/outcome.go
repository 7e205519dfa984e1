package redisstore

import (
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
)

// outcome collects a batch's results. Each room whose outcome is unknown gets its own error. If all outcomes are
// unknown, the call as a whole fails.
type outcome struct {
	errs  []error
	first error // the first error with an unknown outcome
}

func newOutcome(n int) *outcome { return &outcome{errs: make([]error, n)} }

// answer sets the result for one room.
func (o *outcome) answer(i int, err error) { o.errs[i] = err }

// unknown marks a room's outcome as unknown, replacing any earlier result.
func (o *outcome) unknown(i int, err error) {
	o.errs[i] = fmt.Errorf("%w: %w", snapshot.ErrUnknown, err)
	if o.first == nil {
		o.first = err
	}
}

// callError returns the error of the call as a whole.
func (o *outcome) callError() error {
	if o.first == nil {
		return nil
	}
	for _, err := range o.errs {
		if !errors.Is(err, snapshot.ErrUnknown) {
			return nil
		}
	}
	return o.first
}

// fields reads the elements of a script's array reply. It keeps the first error.
type fields struct {
	all []any
	err error
}

func (c *call) fields() *fields {
	all, err := c.cmd.Slice()
	return &fields{all: all, err: err}
}

func (f *fields) next() any {
	if f.err != nil || len(f.all) == 0 {
		if f.err == nil {
			f.err = fmt.Errorf("%w: too few fields", errScriptAnswer)
		}
		return nil
	}
	v := f.all[0]
	f.all = f.all[1:]
	return v
}

func (f *fields) text() string {
	v, ok := f.next().(string)
	if !ok && f.err == nil {
		f.err = fmt.Errorf("%w: field is not a string", errScriptAnswer)
	}
	return v
}

func (f *fields) number() uint64 {
	s := f.text()
	if f.err != nil {
		return 0
	}
	n, err := parse(s)
	f.err = err
	return n
}

func (f *fields) flag() bool { return f.text() == "1" }

// journal reads the number of the last entry that the checkpoint covers, and the entries after it.
func (f *fields) journal() (j snapshot.Journal) {
	j.Base = f.number()
	list, ok := f.next().([]any)
	if !ok && f.err == nil {
		f.err = fmt.Errorf("%w: journal is not a list", errScriptAnswer)
	}
	for _, v := range list {
		e, ok := v.(string)
		if !ok && f.err == nil {
			f.err = fmt.Errorf("%w: journal entry is not a string", errScriptAnswer)
		}
		j.Entries = append(j.Entries, []byte(e))
	}
	return j
}

// note returns nil if there is no note.
func (f *fields) note() []byte {
	if s := f.text(); s != "" {
		return []byte(s)
	}
	return nil
}

// bytes returns nil if the script returned false, or if the reply has no more fields.
func (f *fields) bytes() []byte {
	if f.err != nil || len(f.all) == 0 || f.all[0] == nil {
		return nil
	}
	return []byte(f.text())
}

// wordError returns the error for a status word.
func (f *fields) wordError(word string) error {
	if f.err != nil {
		return nil // the caller checks f.err
	}
	err, ok := words[word]
	if !ok {
		f.err = fmt.Errorf("%w: %q", errScriptAnswer, word)
	}
	return err
}
