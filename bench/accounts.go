//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

const (
	fewAccounts     = 1000
	signInsPerRound = 200
	accountsUnload  = 13 * time.Second
)

// accountsRun is a host with stored accounts in SQLite.
type accountsRun struct {
	*runner
	cluster *cluster.Cluster
	count   int
}

func accountsCommand(r *runner, f *flags) action {
	many, few := &accountsRun{runner: r}, &accountsRun{runner: r, count: fewAccounts}
	f.intVar(&many.count, "accounts", 1_000_000, 2*fewAccounts, "stored accounts; the baseline has a thousand")
	return func(ctx context.Context) error {
		if err := inOrder(ctx, few.start, many.start); err != nil {
			return err
		}
		return r.eachRound(func(round int) error {
			return cmp.Or(many.compare(ctx, few, round, "a first sign-in"), many.compare(ctx, few, round, "a sign-in on another device"))
		})
	}
}

// start starts a cluster, and stores copies of one player's two rooms.
func (a *accountsRun) start(ctx context.Context) (err error) {
	dir := filepath.Join(a.dir, fmt.Sprint("accounts-", a.count))
	cfg := cluster.Config{Hosts: 1, Gateways: 1, Data: dir, Host: []string{"--log-level", "warn"}, Edge: []string{"--guests"}}
	if a.cluster, err = a.startCluster(ctx, "accounts", cfg); err != nil {
		return err
	}
	if _, err := a.signIn(ctx, copyName(0)); err != nil {
		return err
	}
	retry.Sleep(ctx, accountsUnload)
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return err
	}
	defer func() { _ = store.Shut() }()
	models, _, err := store.List(ctx, "", 100)
	if err != nil || len(models) != 2 {
		return cmp.Or(err, fmt.Errorf("a sign-in has stored %d rooms, want 2", len(models)))
	}
	for _, m := range models {
		if err := a.copyRoom(ctx, store, m.Claim.Room, m.Claim.Room.Kind(), a.count, time.Time{}); err != nil {
			return err
		}
	}
	return a.storeMarks(ctx, store)
}

// storeMarks stores the marks that the accounts' sign-ins would have left.
func (a *accountsRun) storeMarks(ctx context.Context, store *sqlitestore.Store) error {
	rows := map[string][]byte{}
	for n := range min(a.count, access.MaxMarks) {
		rows[copyName(n)] = fmt.Appendf(nil, `{"mark":{"user":%q,"at":%d}}`, copyName(n), n+1)
	}
	t, err := store.Table(ctx, "access", 0)
	if err != nil {
		return err
	}
	return store.ChangeTable(ctx, "access", t.Revision, t.Revision+1, rows)
}

// compare signs in with a round's logins, on both clusters in turn. No room is loaded before.
func (a *accountsRun) compare(ctx context.Context, few *accountsRun, round int, name string) error {
	retry.Sleep(ctx, accountsUnload)
	times := map[*accountsRun][]time.Duration{}
	for n := range signInsPerRound {
		for _, run := range []*accountsRun{a, few} {
			took, err := run.signIn(ctx, fmt.Sprint(round, "-", n))
			if err != nil {
				return err
			}
			times[run] = append(times[run], took)
		}
	}
	a.add(name+": p50, ms", ms(percentile(times[a], 50))).by("1,000 accounts", ms(percentile(times[few], 50)))
	return nil
}

// signIn returns the time from a guest's request until she is connected with her session.
func (a *accountsRun) signIn(ctx context.Context, subject string) (time.Duration, error) {
	token, err := a.connect(ctx, client.NewGuest)
	gateway, invalid := url.Parse(a.cluster.URLs()[0])
	if err := cmp.Or(err, invalid); err != nil {
		return 0, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+gateway.Host+"/as/"+subject+"?switch", nil)
	if err != nil {
		return 0, err
	}
	r.Header.Set("Limpet-Guest", token)
	began := time.Now()
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err
	}
	var out struct{ Guest string }
	if err := cmp.Or(json.NewDecoder(resp.Body).Decode(&out), resp.Body.Close()); err != nil {
		return 0, fmt.Errorf("sign in: %s: %w", resp.Status, err)
	}
	_, err = a.connect(ctx, out.Guest)
	return time.Since(began), err
}

// connect returns the token with which a gateway welcomes another.
func (a *accountsRun) connect(ctx context.Context, token string) (string, error) {
	c, err := client.Dial(ctx, client.Config{URLs: a.cluster.URLs(), Guest: token})
	if err != nil {
		return "", err
	}
	defer c.Close()
	return c.Guest(), nil
}
