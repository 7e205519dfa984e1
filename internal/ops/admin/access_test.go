package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// fakeTables is a store's one table, which can be lost or away.
type fakeTables struct {
	mu    sync.Mutex
	table snapshot.Table
	away  bool
}

func (f *fakeTables) set(change func(*fakeTables)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f)
}

func (f *fakeTables) Table(_ context.Context, _ string, known uint64) (t snapshot.Table, err error) {
	f.set(func(f *fakeTables) {
		if t.Revision = f.table.Revision; t.Revision != known {
			t.Rows = maps.Clone(f.table.Rows)
		}
		if f.away {
			t, err = snapshot.Table{}, errors.New("away")
		}
	})
	return t, err
}

func (f *fakeTables) ChangeTable(_ context.Context, _ string, from, to uint64, rows map[string][]byte) (err error) {
	f.set(func(f *fakeTables) {
		switch {
		case f.away:
			err = errors.New("away")
		case from != f.table.Revision:
			err = snapshot.ErrTableChanged
		default:
			all := maps.Clone(f.table.Rows)
			if all == nil {
				all = map[string][]byte{}
			}
			maps.Copy(all, rows)
			maps.DeleteFunc(all, func(_ string, row []byte) bool { return len(row) == 0 })
			f.table = snapshot.Table{Revision: to, Rows: all}
		}
	})
	return err
}

// players is a gateway, or a host's rooms, with one player of each name.
type players struct {
	api.Gateway // nil: orders that no test gives

	mu    sync.Mutex
	there map[string]bool
	told  []string // guarded by mu, as is the rest
}

func newPlayers(names ...string) *players {
	p := &players{there: map[string]bool{}}
	for _, name := range names {
		p.there[name] = true
	}
	return p
}

func (p *players) Connections(context.Context, func(string) bool, int) []api.Connection { return nil }

func (p *players) DisconnectUsers(why map[string]*wire.Error) (closed int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for user := range p.there {
		if e := why[user]; e != nil {
			delete(p.there, user)
			p.told = append(p.told, fmt.Sprintf("%s %s", user, e))
			closed++
		}
	}
	return closed
}

func (p *players) Notify(text string, rooms func(wire.RoomID) bool) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if rooms == nil || rooms("chat/one") {
		p.told = append(p.told, text)
		return len(p.there)
	}
	return 0
}

func (p *players) heard() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	told := strings.Join(p.told, "; ")
	p.told = nil
	return told
}

// played is a node that knows who may play.
type played struct {
	*node
	access *access.Keeper
}

func startPlayed(t *testing.T, name string, role directory.Role, key string, store snapshot.Tables, at *players, join ...string) *played {
	t.Helper()
	p := &played{}
	p.node = startNodeWith(t, name, role, key, func(n Node) {
		p.access = access.New(access.Config{Cluster: n.Cluster, Store: store, Metrics: n.Metrics})
		n.Access = p.access
		if at != nil {
			n.Gateway = at
		}
		Serve(n)
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { _ = p.access.Run(ctx) })
		t.Cleanup(running.Wait)
		t.Cleanup(cancel)
	}, join...)
	return p
}

func (n *node) post(t *testing.T, path, body, want string) {
	t.Helper()
	if status, got := n.request(t, http.MethodPost, path, body); !strings.Contains(fmt.Sprint(status, " ", got), want) {
		t.Errorf("POST %s %s: %d %s, want %s", path, body, status, got, want)
	}
}

// seesBans waits until a node knows exactly these users as banned.
func (n *played) seesBans(t *testing.T, want ...string) {
	t.Helper()
	wait.For(t, n.ID.Name()+"'s bans", func() error {
		var users []string
		for _, b := range n.access.Rules().Bans(time.Now()) {
			users = append(users, b.User)
		}
		if strings.Join(users, " ") != strings.Join(want, " ") {
			return fmt.Errorf("%v, want %v", users, want)
		}
		return nil
	})
}

func TestBansHoldWhateverIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "a secret of the whole cluster, long enough")
		store := &fakeTables{}
		host := startPlayed(t, "host-1", directory.RoleHost, key, store, nil)
		at := newPlayers("ann", "bob")
		gw := startPlayed(t, "gw-1", directory.RoleGateway, key, nil, at, host.Members.Addr())
		wait.For(t, "both nodes", func() error {
			if len(host.Members.View().Nodes) != 2 || len(gw.Members.View().Nodes) != 2 {
				return errors.New("not all are seen")
			}
			return nil
		})
		gw.post(t, "/v1/ban", `{"user": "", "for": 60}`, "400")
		gw.post(t, "/v1/ban", `{"user": "ann", "for": 1e12}`, "400")
		gw.post(t, "/v1/ban", `{"user": "ann", "for": 3600, "reason": "`+strings.Repeat("x", access.MaxReason+1)+`"}`, "400")
		gw.post(t, "/v1/ban", `{"user": "ann", "for": 3600, "reason": "<b>no</b>"}`, `"connections":1`)
		if told := at.heard(); !strings.HasPrefix(told, "ann banned: banned until 20") || !strings.HasSuffix(told, " UTC: <b>no</b>") {
			t.Errorf("told: %q", told)
		}
		host.seesBans(t, "ann")
		gw.seesBans(t, "ann")

		store.set(func(f *fakeTables) { f.away = true })
		gw.post(t, "/v1/ban", `{"user": "bob", "for": 3600}`, "503")
		late := startPlayed(t, "host-2", directory.RoleHost, key, store, nil, host.Members.Addr())
		late.seesBans(t, "ann")
		store.set(func(f *fakeTables) { f.away, f.table = false, snapshot.Table{} }) // it comes back empty
		wait.For(t, "the store's rows", func() (err error) {
			store.set(func(f *fakeTables) {
				if len(f.table.Rows) != 1 {
					err = fmt.Errorf("%d rows", len(f.table.Rows))
				}
			})
			return err
		})
		gw.post(t, "/v1/unban", `{"user": "ann"}`, "200")
		gw.post(t, "/v1/unban", `{"user": "ann"}`, "400")
		for _, n := range []*played{host, gw, late} {
			n.seesBans(t)
		}

		gw.post(t, "/v1/player/kick", `{"user": "bob", "reason": "out"}`, `"connections":1`)
		if told := at.heard(); told != "bob expelled: out" {
			t.Errorf("told: %q", told)
		}
		host.post(t, "/v1/maintenance", `{"on": true, "kind": "chat", "message": "back at nine", "for": 3600}`, `"message":"back at nine"`)
		if e := gw.access.Closed("chat"); e == nil || e.Code != wire.CodeMaintenance || e.Text != "back at nine" || e.RetryMS < 3_500_000 {
			t.Errorf("chat is closed with %+v", e)
		}
		if e := gw.access.Closed("arena"); e != nil {
			t.Errorf("arena is closed: %v", e)
		}
		gw.post(t, "/api/v1/rooms", `{"kind": "chat"}`, "503")
		host.post(t, "/v1/maintenance", `{"on": false}`, `"maintenance":[]`)
		if e := gw.access.Closed("chat"); e != nil {
			t.Errorf("chat is closed after the end: %v", e)
		}
	})
}

func TestNoticesGoToGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at := newPlayers("ann", "bob")
		gw := startPlayed(t, "gw-1", directory.RoleGateway, "", nil, at)
		gw.post(t, "/v1/notice", `{"text": " "}`, "400")
		gw.post(t, "/v1/notice", `{"text": "`+strings.Repeat("x", wire.MaxNoticeLen+1)+`"}`, "400")
		gw.post(t, "/v1/notice", `{"text": "x", "room": "chat/one", "kind": "chat"}`, "400")
		for body, want := range map[string]string{
			`{"text": "to all"}`:                             `"heard":2,"asked":1,"answered":1`,
			`{"text": "to the room", "room": "chat/one"}`:    `"heard":2`,
			`{"text": "to the kind", "kind": "chat"}`:        `"heard":2`,
			`{"text": "to another room", "room": "chat/an"}`: `"heard":0`,
			`{"text": "to another kind", "kind": "arena"}`:   `"heard":0`,
		} {
			gw.post(t, "/v1/notice", body, want)
		}
		if told := at.heard(); strings.Count(told, "to ") != 3 || strings.Contains(told, "another") {
			t.Errorf("told: %q", told)
		}
	})
}

func TestBackendsBansAreInThePlayersHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := startPlayed(t, "host-1", directory.RoleHost, "", &fakeTables{}, nil)
		host.post(t, "/api/v1/bans", `{"user": "a/b c", "for": 60}`, "201")
		if status, body := host.request(t, http.MethodDelete, "/api/v1/bans/a%2Fb%20c", ""); status != http.StatusNoContent {
			t.Fatalf("%d %s", status, body)
		}
		got := ask[api.Player](t, host.node, "/v1/player?user=a/b+c").Events
		if len(got) != 2 || !strings.Contains(got[0].Text, ": ban a/b c") || !strings.Contains(got[1].Text, ": unban a/b c") {
			t.Errorf("what happened to the user: %+v", got)
		}
	})
}
