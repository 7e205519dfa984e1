package sqlitestore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"net/url"
	"sync"

	"github.com/limpet-games/limpet/snapshot/sqlitestore/internal/prepared"
	"github.com/limpet-games/limpet/wire"
)

// conn runs the statements that repeat. They take no context, because they are short, and watching one costs more than most
// of them. They write "LIMIT +?", because SQLite prepares a statement again whenever a bare parameter of LIMIT is bound.
type conn = prepared.Conn

// rollback ends the transaction, unless an error already has.
func rollback(tx *conn) { _ = tx.Exec("ROLLBACK") }

// transact runs f in a transaction that the statement begins.
func transact(tx *conn, begin string, f func(*conn) error) error {
	if err := tx.Exec(begin); err != nil {
		return err
	}
	defer rollback(tx)
	if err := f(tx); err != nil {
		return err
	}
	return tx.Exec("COMMIT")
}

// Settings for inTransaction.
var (
	existingFile = url.Values{"mode": {"rw"}, "_pragma": {"busy_timeout(5000)"}}
	readOnlyFile = url.Values{"mode": {"ro"}, "_pragma": {"busy_timeout(5000)"}}
	// privateFile is for a copy, which is synced when it is complete. Deleted data becomes zeros, which compress.
	privateFile = url.Values{"mode": {"rw"}, "_pragma": {"journal_mode(MEMORY)", "synchronous(OFF)", "secure_delete(1)"}}
)

// inTransaction opens a database for one long transaction, which fails once ctx is done.
func inTransaction(ctx context.Context, path string, settings url.Values, f func(*conn) error) error {
	p, err := newPool(path, settings, 1)
	if err != nil {
		return err
	}
	err = p.use(ctx, func(c *conn) error {
		defer c.OnProgress(func() bool { return ctx.Err() == nil })()
		if settings.Get("mode") != "ro" {
			return transact(c, "BEGIN", f)
		}
		if err := c.Exec("BEGIN"); err != nil { // it could not commit after it has met damage
			return err
		}
		return f(c)
	})
	return cmp.Or(ctx.Err(), err, p.Close())
}

// column returns the values that a query selects. With an error, it returns those before it.
func column[T string | wire.RoomID | int64](c *conn, query string, args ...any) (all []T, err error) {
	rows := c.Query(query, args...)
	defer rows.Close()
	for rows.Next() {
		var value T
		to := any(&value)
		if room, ok := to.(*wire.RoomID); ok {
			to = (*string)(room)
		}
		if err := rows.Scan(to); err != nil {
			return all, err
		}
		all = append(all, value)
	}
	return all, rows.Err()
}

// pool lends connections to a database. It is safe for concurrent use.
type pool struct {
	*sql.DB
	uri     string
	pragmas []string
	keepLog bool       // see whole.go
	idle    chan *conn // nil stands for a connection that is not open; closed by Close
	closing sync.Once
}

// newPool returns a pool of n connections. Its DB has one more, for statements that run once.
func newPool(path string, query url.Values, n int) (*pool, error) {
	db, err := dial(path, query.Encode(), 1)
	if err != nil {
		return nil, err
	}
	db.SetMaxIdleConns(0)
	p := &pool{DB: db, uri: uriOf(path, query.Encode()), pragmas: query["_pragma"], idle: make(chan *conn, n)}
	for range n {
		p.idle <- nil
	}
	return p, nil
}

// use calls f with a connection.
func (p *pool) use(ctx context.Context, f func(*conn) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	var c *conn
	open := false
	select {
	case c, open = <-p.idle:
	case <-ctx.Done():
		return ctx.Err()
	}
	if !open {
		return errClosed
	}
	defer func() { p.idle <- c }()
	if c == nil {
		var err error
		if c, err = p.connect(); err != nil {
			return err
		}
	}
	return f(c)
}

var errClosed = errors.New("database is closed")

func (p *pool) connect() (*conn, error) {
	c, err := prepared.Open(p.uri)
	if err != nil {
		return nil, err
	}
	if p.keepLog {
		if err := c.KeepLog(); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	for _, pragma := range p.pragmas {
		if err := c.Script("PRAGMA " + pragma); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

// Close waits for the connections that are in use, and closes all. Later calls of use fail.
func (p *pool) Close() (err error) {
	p.closing.Do(func() {
		for range cap(p.idle) {
			if c := <-p.idle; c != nil {
				err = errors.Join(err, c.Close())
			}
		}
		close(p.idle)
	})
	return errors.Join(err, p.DB.Close())
}
