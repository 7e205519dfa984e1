package client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/wire"
)

func TestFinalCloseCodeEndsTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := joined(t, nil)
		waiting := make(chan error, 1)
		m.send("x")
		go func() { waiting <- m.r.Settle(context.Background()) }()
		m.conn.closeWith(wire.CloseFlood, "calm down")
		next[*Dropped](t, m.log)
		if e := next[*Left](t, m.log); e.Code != wire.CloseFlood || e.Text != "calm down" {
			t.Errorf("left %+v", e)
		}
		<-m.c.Done()
		if err := <-waiting; wire.CodeOf(err).Code != wire.CloseFlood {
			t.Errorf("settle: %v", err)
		}
		for what, err := range map[string]error{
			"Err":    m.c.Err(),
			"Join":   second(m.c.Join(context.Background(), wire.ModeJoin, "arena", "x", nil)),
			"Browse": second(m.c.Browse(context.Background(), "arena", Query{})),
		} {
			if wire.CodeOf(err).Code != wire.CloseFlood {
				t.Errorf("%s: %v, want %s", what, err, wire.CloseFlood)
			}
		}
	})
}

func TestBannedUserHearsWhyInFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ban := wire.Error{Code: wire.CloseBanned, RetryMS: 7_200_000, Text: "banned until noon: " + strings.Repeat("no ", 60)}
		m := joined(t, nil)
		m.conn.send(wire.Notice{Text: "behave"}, wire.Notice{Handle: m.r.handle, Text: "you, too"}, wire.Notice{Handle: 99, Text: "others"})
		for _, want := range []Notice{{"behave", true}, {"you, too", false}} {
			if got := next[*Notice](t, m.log); *got != want {
				t.Errorf("told %+v, want %+v", got, want)
			}
		}
		m.conn.send(wire.ErrorFrame{Error: ban})
		m.conn.closeWith(wire.CloseBanned, ban.Text[:100])
		<-m.c.Done()
		if e := wire.CodeOf(m.c.Err()); *e != ban {
			t.Errorf("after the ban: %+v", e)
		}

		f := newFake(t)
		f.greet = false
		go func() {
			conn := f.accept()
			conn.send(wire.ErrorFrame{Error: ban})
			conn.closeWith(wire.CloseBanned, ban.Text[:100])
		}()
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		if _, err := Dial(ctx, Config{URLs: []string{f.url}, NetDial: f.dial}); *wire.CodeOf(err) != ban {
			t.Errorf("on coming back: %v", err)
		}
	})
}

func second[A any](_ A, err error) error { return err }

func TestUnwantedHelloEndsTheDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		f.greet = false
		go func() {
			conn := f.accept()
			conn.send(wire.ErrorFrame{Error: wire.Error{Code: wire.CodeUnauthorized, Text: "no such game"}})
			conn.closeWith(wire.CloseUnauthorized, "not authorized")
		}()
		ctx, cancel := context.WithTimeout(context.Background(), within)
		defer cancel()
		_, err := Dial(ctx, Config{URLs: []string{f.url}, NetDial: f.dial})
		if e := wire.CodeOf(err); e.Code != wire.CloseUnauthorized {
			t.Errorf("error %v, want %s", err, wire.CloseUnauthorized)
		}
	})
}

func TestDialTellsWhatIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain, closed := newPipes(), newPipes()
		server := &http.Server{Handler: http.NotFoundHandler()}
		go func() { _ = server.Serve(plain) }()
		t.Cleanup(func() { _ = server.Close() })
		_ = closed.Close()
		for _, c := range []struct {
			url  string
			to   *pipes
			says string
		}{
			{"ws://127.0.0.1:1", plain, "404"},
			{"ws://127.0.0.1:1", closed, "refused"},
			{"http://127.0.0.1:1", plain, "ws://HOST:PORT"},
			{"127.0.0.1:1", plain, "ws://HOST:PORT"},
		} {
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			_, err := Dial(ctx, Config{URLs: []string{c.url}, NetDial: c.to.dial})
			cancel()
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: error %v, want one with %q", c.url, err, c.says)
			}
		}
		if _, err := Dial(context.Background(), Config{}); err == nil {
			t.Error("no URL: no error")
		}
		if _, err := Dial(context.Background(), Config{URLs: []string{"ws://x"}, NetDial: plain.dial, Token: make([]byte, wire.MaxToken+1)}); err == nil {
			t.Error("too long a token: no error")
		}
	})
}

func TestDialGoesOnToTheNextGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		netDial := func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == "dead:80" {
				return nil, syscall.ECONNREFUSED
			}
			return f.dial(ctx, network, addr)
		}
		for range 4 { // whichever is drawn to be the first
			c := dial(t, Config{URLs: []string{"ws://dead", f.url}, NetDial: netDial})
			if s := c.Stats(); s.URL != f.url || s.Gateway != "fake" {
				t.Errorf("stats %+v", s)
			}
		}
	})
}

// The only test on a real socket.
func TestDialUsesTCPByDefault(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	url := newFakeOn(t, ln).url
	c, err := Dial(t.Context(), Config{URLs: []string{url}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if s := c.Stats(); s.Gateway != "fake" {
		t.Errorf("stats %+v", s)
	}
}

func TestCloseSaysGoodbye(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := joined(t, nil)
		m.send("last words")
		m.c.Close()
		m.c.Close()
		m.conn.wantInput(1, "last words")
		if err := m.conn.gone(); err == nil || !strings.Contains(err.Error(), "1000") {
			t.Errorf("the gateway saw %v, want a close with 1000", err)
		}
		if !errors.Is(m.c.Err(), ErrClosed) || !errors.Is(m.r.Status().Over, ErrClosed) {
			t.Errorf("client %v, room %v", m.c.Err(), m.r.Status().Over)
		}
		if _, err := m.c.Join(context.Background(), wire.ModeJoin, "arena", "x", nil); !errors.Is(err, ErrClosed) {
			t.Errorf("join after close: %v", err)
		}
		m.log.none(t)
	})
}

func TestDropComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := joined(t, nil)
		m.c.Drop()
		next[*Dropped](t, m.log)
		m.f.accept().resume(wire.Attach{How: wire.HowResumed, Host: "host-1", Epoch: 1000, Incarnation: 1000})
		next[*Resumed](t, m.log)
	})
}

func TestTwoGoroutinesAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		const clients = 20
		for range clients {
			dial(t, Config{URLs: []string{f.url}, NetDial: f.dial})
			f.accept()
		}
		synctest.Wait()
		stacks := make([]byte, 4<<20)
		stacks = stacks[:runtime.Stack(stacks, true)]
		ours := 0
		for _, g := range strings.Split(string(stacks), "\n\n") {
			if strings.Contains(g, "client.(*Client).") && !strings.Contains(g, "client.TestTwo") {
				ours++
			}
		}
		if ours > 2*clients {
			t.Errorf("%d goroutines for %d clients, want two each at most", ours, clients)
		}
	})
}

// A gateway that takes no bytes must not hold up a Send, nor Close for long.
func TestStalledGatewayBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		f.greet, f.queue = false, 1
		held := make(chan *fakeConn)
		go func() {
			conn := f.accept()
			conn.next() // hello
			conn.send(f.welcome)
			j := want(conn, wire.TypeJoin, wire.DecodeJoin)
			conn.send(wire.Joined{Ref: j.Ref, Handle: 7, Kind: "arena", Name: "lobby", Member: 1, Attach: atStart, Token: []byte("t")})
			held <- conn
		}()
		c := dial(t, Config{URLs: []string{f.url}, NetDial: f.dial, MaxInputBytes: 64 << 20})
		r, err := c.Join(context.Background(), wire.ModeJoin, "arena", "lobby", nil)
		if err != nil {
			t.Fatal(err)
		}
		<-held
		payload := make([]byte, 16_000)
		start := time.Now()
		for range 60 { // more than the gateway reads
			if _, err := r.Send(payload); err != nil {
				t.Fatal(err)
			}
		}
		sent := time.Now()
		c.Close()
		if d := time.Since(start); d > 5*time.Second {
			t.Errorf("sending took %s, closing %s", sent.Sub(start), time.Since(sent))
		}
	})
}

func BenchmarkInputs(b *testing.B) {
	q := newInputs(1024, 1<<20)
	payload, buf := make([]byte, 32), make([]byte, 0, 128)
	b.ReportAllocs()
	for b.Loop() {
		n, _, _ := q.push(payload)
		buf = q.take(1, buf[:0])
		q.applied = n
		q.forget(n)
	}
}
