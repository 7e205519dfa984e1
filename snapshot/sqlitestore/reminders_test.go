package sqlitestore

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
)

// An alarm must fire however long the cluster was down.
func TestOnlyRemindersWithDataExpire(t *testing.T) {
	s, ctx, now := mustOpen(t, t.TempDir()), wait.Context(t), time.Now()
	t.Cleanup(func() { _ = s.Shut() })
	overdue := now.Add(-2 * snapshot.RemindersKept)
	for _, r := range []snapshot.Reminder{
		{Room: "k/alarm", Incarnation: 1, At: overdue},
		{Room: "k/closed", Incarnation: 1, At: overdue, Data: []byte("tasks")},
		{Room: "k/other", Incarnation: 1},
	} {
		if err := s.Remind(ctx, []snapshot.Reminder{r}); err != nil {
			t.Fatal(err)
		}
	}
	if due, err := s.TakeDue(ctx, "k", now, now.Add(time.Second), 10); err != nil || len(due) != 1 || due[0].Room != "k/alarm" {
		t.Errorf("due: %+v, %v", due, err)
	}
}

// These statements run with every write, so they must not visit the rows that stay.
func TestExpiryUsesIndexes(t *testing.T) {
	s := mustOpen(t, t.TempDir())
	t.Cleanup(func() { _ = s.Shut() })
	for _, query := range []string{expireReminders, expireVersions, expireTombstones} {
		rows, err := s.read.Query("EXPLAIN QUERY PLAN "+query, 1, 1)
		if err != nil {
			t.Fatal(err)
		}
		var plan string
		for rows.Next() {
			var step string
			if err := rows.Scan(new(int), new(int), new(int), &step); err != nil {
				t.Fatal(err)
			}
			plan += step + "; "
		}
		if err := rows.Err(); err != nil || !strings.Contains(plan, "SEARCH") || strings.Contains(plan, "SCAN") {
			t.Errorf("%s: %s%v", query, plan, err)
		}
	}
}
