package sqlguide

import (
	"context"
	"database/sql"
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// Schema creates the tables.
const Schema = `
CREATE TABLE IF NOT EXISTS players (id TEXT PRIMARY KEY, level BIGINT NOT NULL, version BIGINT NOT NULL);
CREATE TABLE IF NOT EXISTS prizes (player TEXT, version BIGINT, prize TEXT NOT NULL, PRIMARY KEY (player, version));
CREATE TABLE IF NOT EXISTS deleted (id TEXT PRIMARY KEY);`

// Player is a row that mirrors a profile. Each change has a higher Version.
type Player struct {
	User           string
	Level, Version int64
}

// Prize is a row for an event. User and Version identify it.
type Prize struct {
	User    string
	Version int64
	Prize   string
}

// DB has the tasks. Each may run more than once, and in any order with the others.
type DB struct{ *sql.DB }

func (db DB) save(ctx context.Context, t rooms.Task) ([]byte, error) {
	var p Player
	if err := json.Unmarshal(t.Payload, &p); err != nil {
		return nil, err
	}
	_, err := db.ExecContext(ctx, `
		INSERT INTO players SELECT $1, $2, $3 WHERE NOT EXISTS (SELECT 1 FROM deleted WHERE id = $1)
		ON CONFLICT (id) DO UPDATE SET level = excluded.level, version = excluded.version
		WHERE players.version < excluded.version`, p.User, p.Level, p.Version)
	return nil, err
}

func (db DB) record(ctx context.Context, t rooms.Task) ([]byte, error) {
	var p Prize
	if err := json.Unmarshal(t.Payload, &p); err != nil {
		return nil, err
	}
	_, err := db.ExecContext(ctx, `
		INSERT INTO prizes SELECT $1, $2, $3 WHERE NOT EXISTS (SELECT 1 FROM deleted WHERE id = $1)
		ON CONFLICT DO NOTHING`, p.User, p.Version, p.Prize)
	return nil, err
}

// erase first bars the user's late tasks. If it is interrupted, it runs again.
func (db DB) erase(ctx context.Context, t rooms.Task) ([]byte, error) {
	for _, statement := range []string{
		`INSERT INTO deleted VALUES ($1) ON CONFLICT DO NOTHING`,
		`DELETE FROM players WHERE id = $1`,
		`DELETE FROM prizes WHERE player = $1`,
	} {
		if _, err := db.ExecContext(ctx, statement, string(t.Payload)); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
