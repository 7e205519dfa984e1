package sqlguide

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// rig runs the example on a database that can be down, and that loses every third acknowledgment.
type rig struct {
	*roomtest.World
	t    *testing.T
	db   *sql.DB
	down bool
	runs []func() // each repeats a run of a task
}

func newRig(t *testing.T) *rig {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	db.SetMaxOpenConns(1)
	if _, err := db.Exec(Schema); err != nil {
		t.Fatal(err)
	}
	g, kinds := &rig{t: t, db: db}, Kinds(DB{db})
	for _, k := range kinds {
		for name, run := range k.Tasks {
			k.Tasks[name] = func(ctx context.Context, task rooms.Task) ([]byte, error) {
				if g.down {
					return nil, errors.New("the database is down")
				}
				once := func() {
					if _, err := run(t.Context(), task); err != nil {
						t.Errorf("%s: %v", name, err)
					}
				}
				if once(); name != "erase" {
					g.runs = append(g.runs, once)
				}
				if len(g.runs)%3 == 0 && !task.Again {
					return nil, errors.New("the connection broke after the commit")
				}
				return nil, ctx.Err()
			}
		}
	}
	g.World = roomtest.NewWorld(t, kinds...)
	return g
}

// expect checks ann's rows, after all earlier runs have been repeated, the oldest last.
func (g *rig) expect(want int) {
	g.t.Helper()
	g.Advance(10 * time.Minute)
	for _, run := range slices.Backward(g.runs) {
		run()
	}
	var level, prizes int
	err := g.db.QueryRow(`SELECT coalesce((SELECT level FROM players WHERE id = 'ann'), 0), count(*) FROM prizes`).Scan(&level, &prizes)
	if err != nil || level != want || prizes != want {
		g.t.Errorf("level %d and %d prizes, want %d of each: %v", level, prizes, want, err)
	}
}

func (g *rig) win(p *roomtest.Player, times int) (won int) {
	for range times {
		if _, err := p.Request(Win{Prize: "'); DROP TABLE prizes; --"}); err == nil {
			won++
		}
	}
	return won
}

func TestTablesFollowTheRoomsExactlyOnce(t *testing.T) {
	g := newRig(t)
	ann := g.Join("profile", "ann", nil)
	for range 10 {
		g.win(ann, 2)
		g.Crash()
		g.Advance(300 * time.Millisecond)
	}
	g.expect(20)

	g.down = true
	won := g.win(ann, 100)
	if won != rooms.MaxTasks-1 {
		t.Errorf("%d wins during an outage, want all that fit", won)
	}
	ann.Leave()
	g.Advance(30 * time.Hour) // longer than tasks are retried
	g.down = false
	g.expect(20 + won)
}

func TestDeletedUserStaysDeleted(t *testing.T) {
	g := newRig(t)
	g.win(g.Join("profile", "ann", nil), 3)
	g.expect(3)
	g.down = true
	if _, err := g.Room("eraser/main").Command(rooms.UserDeleted{User: "ann"}); err != nil {
		t.Fatal(err)
	}
	g.Advance(30 * time.Hour)
	g.down = false
	g.expect(0)
}

func TestGuideShowsThisCode(t *testing.T) {
	guide, err := os.ReadFile("../../docs/guides/sql.md")
	if err != nil {
		t.Fatal(err)
	}
	_, statement, _ := strings.Cut(string(guide), "```sql\n")
	statement, _, _ = strings.Cut(statement, "\n```")
	source, err := os.ReadFile("db.go")
	if err != nil || statement == "" || !strings.Contains(strings.ReplaceAll(string(source), "\t", ""), statement) {
		t.Errorf("db.go lacks the guide's statement %q: %v", statement, err)
	}
}
