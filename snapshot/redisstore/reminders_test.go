//go:build integration

package redisstore

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
)

// An alarm may be further away than any expiry time.
func TestRemindersDoNotExpire(t *testing.T) {
	s, ctx, now := dialed(t, shared.URL()), wait.Context(t), time.Now()
	key := s.reminders.keysOf("k/a")[0]
	err := s.Remind(ctx, []snapshot.Reminder{{Room: "k/a", Incarnation: 1, At: now.Add(2 * snapshot.RemindersKept)}})
	if ttl := s.client.PTTL(ctx, key).Val(); err != nil || ttl != -1 {
		t.Errorf("the reminders expire in %v; %v", ttl, err)
	}
	if err := s.client.PExpire(ctx, key, snapshot.RemindersKept).Err(); err != nil { // as an older build does
		t.Fatal(err)
	}
	_, err = s.TakeDue(ctx, "k", now, now.Add(time.Second), 1)
	if ttl := s.client.PTTL(ctx, key).Val(); err != nil || ttl != -1 {
		t.Errorf("after a poll, the reminders expire in %v; %v", ttl, err)
	}
}
