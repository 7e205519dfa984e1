package remote

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Role says which of the servers that know a bucket speaks for the game. [TakeOver] makes any of them the original.
//
//	role      backups  heartbeat  alerts
//	Original  yes      yes        yes
//	Replaced  no       no         yes, because its players have no backups
//	Copy      no       no         only while there is no sign of the original
//
// An original writes a backup at every interval, even if it is idle. So a copy becomes the original once it has seen the
// head that it has inherited stay the head for longer than that. It times this itself, and compares no clocks. A copy that
// finds a later head is outdated, and stays a copy.
type Role string

// The roles.
const (
	Original Role = ""
	Replaced Role = "replaced" // it was the original, and has found another server's backup
	Copy     Role = "copy"     // it was restored or copied from another server
)

// Grace is how late an original's backup may be, as after a restart, before a copy replaces it. With [Interval], a server
// that is restored after a disaster begins its first backup within two minutes.
const Grace = 45 * time.Second

// ErrWaiting means that a copy cannot tell yet whether the original is gone.
var ErrWaiting = errors.New("this server was restored or copied: its backups, alerts and heartbeat begin once the original has stayed silent")

// watch is a copy's observation of the head.
type watch struct {
	head     ID
	patience time.Duration // the silence after which the head's maker counts as gone
	silence  time.Duration // observed so far
	listed   time.Time     // when the last listing ended; zero if it has failed
}

func (w watch) isOver() bool { return w.head != (ID{}) && w.silence >= w.patience }

// findOwnPosition is findPosition for [Config.Exclusive]. A new store, such as a restored one, begins a generation.
func (a *attempt) findOwnPosition(ctx context.Context) error {
	if err := a.survey(ctx); err != nil {
		return err
	}
	a.claim = claim{Source: a.cfg.Identity}
	a.next = ID{Generation: a.head.Generation, number: a.head.number + 1}
	if a.head == (ID{}) || a.isNewStore || a.isToTakeOver() {
		a.next.Generation++
	}
	return nil
}

// findPosition reads the head, and fails unless this server may write its successor.
func (a *attempt) findPosition(ctx context.Context) error {
	if a.cfg.Exclusive {
		return a.findOwnPosition(ctx)
	}
	asked := time.Now()
	if err := a.findHead(ctx); err != nil {
		a.watch.listed = time.Time{}
		return err
	}
	if err := a.recallClaim(ctx); err != nil {
		return err
	}
	mustWait := a.claim.Role == Copy && a.head != (ID{})
	if mustWait {
		if err := a.observe(ctx, asked); err != nil {
			return err
		}
	}
	var ok bool
	if a.next, ok = a.claim.successor(a.head); !ok {
		return a.yield()
	}
	if mustWait && !a.watch.isOver() {
		return ErrWaiting
	}
	a.claim.Role, a.claim.SilentMS = Original, 0 // it is written with the backup
	a.update(func() { a.role = Original })
	return nil
}

// isToTakeOver reports whether an operator has called [TakeOver].
func (a *attempt) isToTakeOver() bool {
	_, err := os.Lstat(filepath.Join(a.cfg.Dir, takeOverFile))
	return err == nil
}

// recallClaim reads the claim, or makes a new one if the operator has ordered a takeover.
func (a *attempt) recallClaim(ctx context.Context) (err error) {
	a.claim, err = readClaim(a.cfg.Dir)
	if a.isToTakeOver() {
		a.claim = claim{Known: a.claim.Known, Inherited: a.head.String()} // it may replace an unreadable one
		_, err := a.readHead(ctx)
		return err
	}
	if err != nil || a.claim.Role != Copy {
		return err
	}
	headUnknown := a.claim.Inherited == "" && len(a.claim.Known) == 0
	if headUnknown {
		a.claim.Inherited = a.head.String()
	}
	if headUnknown || a.claim.copied {
		return a.claim.write(a.cfg.Dir)
	}
	return nil
}

// readHead returns the head's manifest, which is zero if it is damaged.
func (a *attempt) readHead(ctx context.Context) (Manifest, error) {
	m, err := a.cfg.Manifest(ctx, a.head)
	switch {
	case errors.Is(err, ErrOtherKey):
		return m, fmt.Errorf("%w in %s, and %w", ErrOtherServer, a.cfg.Bucket, ErrOtherKey)
	case isDamage(err):
		return m, nil
	}
	return m, err
}

// observe accounts for a listing that began at asked. Only the time between two good listings counts as silence, because
// a bucket that hangs or fails keeps the original from writing too.
func (a *attempt) observe(ctx context.Context, asked time.Time) error {
	isInherited := a.head.String() == a.claim.Inherited
	switch w := &a.watch; {
	case w.head != a.head:
		m, err := a.readHead(ctx)
		if err != nil {
			return err
		}
		*w = watch{head: a.head, patience: time.Duration(m.NextMS)*time.Millisecond + Grace}
		if isInherited {
			w.silence = time.Duration(a.claim.SilentMS) * time.Millisecond
		}
		a.update(func() { a.quietUntil = time.Now().Add(w.patience + a.cfg.Every) })
	case w.isOver():
	case w.listed.IsZero():
		w.silence = 0
	default:
		w.silence += asked.Sub(w.listed)
	}
	a.watch.listed = time.Now()
	if seen := a.watch.silence.Milliseconds(); isInherited && seen != a.claim.SilentMS {
		a.claim.SilentMS = seen
		return a.claim.write(a.cfg.Dir)
	}
	return nil
}

// yield leaves the bucket to the maker of its head, and returns an error that says so.
func (a *attempt) yield() error {
	a.Close()
	a.base, a.sending = nil, nil
	err := fmt.Errorf("%w in %s, at %s", ErrOtherServer, a.cfg.Bucket, a.head.Time.Format(time.RFC3339))
	if hasWritten := len(a.claim.Known) > 0; a.claim.Role == Original && hasWritten {
		a.claim.Role = Replaced
		err = errors.Join(err, a.claim.write(a.cfg.Dir))
	}
	a.update(func() { a.role = a.claim.Role })
	return err
}

// nextWithin returns the time in which this server's next backup is due. A copy of the rooms in Redis delays it.
func (a *attempt) nextWithin() time.Duration {
	if a.cfg.Redis != nil {
		a.slowest = max(a.slowest, min(time.Since(a.began), maxDelay))
	}
	return a.cfg.Every + a.slowest
}

// maxDelay limits how much longer a copy waits for an original on Redis.
const maxDelay = 10 * time.Minute
