package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
)

// conn is a connection that prepares each statement once. It is not safe for concurrent use.
//
// Its statements take no context, because they are short, and watching one costs more than most of them. They write
// "LIMIT +?", because SQLite prepares a statement again whenever a bare parameter of LIMIT is bound.
type conn struct {
	*sql.Conn
	statements map[string]*sql.Stmt
}

func (c *conn) prepare(query string) (s *sql.Stmt, err error) {
	if s = c.statements[query]; s == nil {
		if s, err = c.PrepareContext(context.Background(), query); err == nil {
			c.statements[query] = s
		}
	}
	return s, err
}

func (c *conn) exec(query string, args ...any) (sql.Result, error) {
	s, err := c.prepare(query)
	if err != nil {
		return nil, err
	}
	return s.Exec(args...)
}

// query runs a query. The caller must close the rows before it runs the same query again.
func (c *conn) query(query string, args ...any) (*sql.Rows, error) {
	s, err := c.prepare(query)
	if err != nil {
		return nil, err
	}
	return s.Query(args...)
}

func (c *conn) queryRow(query string, args ...any) *sql.Row {
	s, err := c.prepare(query)
	if err != nil { // only package sql can put the error into a Row
		return c.QueryRowContext(context.Background(), query, args...)
	}
	return s.QueryRow(args...)
}

// rollback ends the transaction, unless an error already has.
func (c *conn) rollback() { _, _ = c.exec("ROLLBACK") }

func (c *conn) close() (err error) {
	for _, s := range c.statements {
		err = errors.Join(err, s.Close())
	}
	return errors.Join(err, c.Close())
}

// pool lends connections to a database. It is safe for concurrent use.
type pool struct {
	*sql.DB
	idle chan *conn // nil stands for a connection that is not open
}

// newPool returns a pool of n connections. Its DB has one more, for statements that run once.
func newPool(path, query string, n int) (*pool, error) {
	db, err := dial(path, query, n+1)
	if err != nil {
		return nil, err
	}
	db.SetMaxIdleConns(0)
	p := &pool{db, make(chan *conn, n)}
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
	select {
	case c = <-p.idle:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { p.idle <- c }()
	if c == nil {
		opened, err := p.Conn(ctx)
		if err != nil {
			return err
		}
		c = &conn{opened, map[string]*sql.Stmt{}}
	}
	return f(c)
}

// Close waits for the connections that are in use, and closes all. Later calls of use fail.
func (p *pool) Close() (err error) {
	for range cap(p.idle) {
		if c := <-p.idle; c != nil {
			err = errors.Join(err, c.close())
		}
	}
	err = errors.Join(err, p.DB.Close())
	for range cap(p.idle) {
		p.idle <- nil
	}
	return err
}
